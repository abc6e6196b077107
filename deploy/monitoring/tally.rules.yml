# Alerting rules for Tally. Severity page should wake someone; severity ticket can wait for working hours. The todo
# annotation gives the first step, and `tallyctl status` on the node has the details.
groups:
  - name: tally
    rules:
      - alert: TallyDown
        expr: up{job="tally"} == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: Tally on {{ $labels.instance }} gives no figures
          todo: Is the machine up? systemctl status tally; journalctl -u tally -n 50

      # tally_not_serving reports the same reason as tallyctl status and /healthz. Each reason has exactly one alert.
      - alert: TallyCountsNothing
        expr: tally_not_serving{reason!~"stopping|joining|disk-full|copies|refused"} == 1
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} serves no callers: {{ $labels.reason }}"
          todo: tallyctl status there says why, and what to do. So does /healthz

      # Stopping and joining are usually planned maintenance.
      - alert: TallyNotBack
        expr: tally_not_serving{reason=~"stopping|joining"} == 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has served no callers for 15 minutes: {{ $labels.reason }}"
          todo: tallyctl status there says what it waits for - calls in progress, or a peer

      - alert: TallyAllCallersRefused
        expr: tally_not_serving{reason="refused"} == 1
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has refused all callers since its start: allow= does not have their address"
          todo: tallyctl status there names the address and the line to add

      - alert: TallyStateRestarts
        expr: increase(tally_process_starts_total{process="state"}[10m]) > 2
        labels: {severity: page}
        annotations:
          summary: The state process on {{ $labels.instance }} ends and is started again and again
          todo: journalctl -u tally -p err says why it ended

      - alert: TallyWorkersRestart
        expr: increase(tally_process_starts_total{process="worker"}[10m]) > 50
        labels: {severity: ticket}
        annotations:
          summary: Workers on {{ $labels.instance }} end and are started again and again
          todo: journalctl -u tally -p err says why. Calls of an ended worker are lost

      - alert: TallyDiskFull
        expr: tally_not_serving{reason="disk-full"} == 1
        labels: {severity: page}
        annotations:
          summary: No room for the log on {{ $labels.instance }}, so new counts are refused or soon will be
          todo: Make room on the file system of the state directory. Counting goes on by itself

      - alert: TallyDiskFilling
        expr: >-
          tally_disk_free_bytes < 1e9 or
          (tally_disk_free_bytes / tally_disk_bytes < 0.2 and
          predict_linear(tally_disk_free_bytes[6h], 2 * 86400) < 0)
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: The state directory's file system on {{ $labels.instance }} has {{ $value | humanize1024 }}B left
          todo: Make room, or move archived segments (archive= in tally.conf)

      - alert: TallyNoCheckpoint
        expr: changes(tally_checkpoint_number[6h]) == 0 and increase(tally_log_written_bytes_total[6h]) > 2e8
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: No checkpoint for hours on {{ $labels.instance }}, so the log grows and a start takes longer
          todo: journalctl -u tally -p warning; tallyctl checkpoint

      - alert: TallyPeerAway
        expr: tally_peer_connected == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has not heard from {{ $labels.peer }} for five minutes"
          todo: tallyctl peers on both. Each goes on counting, and they meet when they are connected again

      - alert: TallyAlone
        expr: tally_peers > 0 and on (instance) sum by (instance) (tally_peer_connected) == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is connected to no other node, so nobody else has what it counts"
          todo: tallyctl peers; is peer-listen reached from the others (firewall)?

      - alert: TallyPeerBehind
        expr: min_over_time(tally_peer_behind_blocks[5m]) > 1000 and on (instance, peer) tally_peer_connected == 1
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.peer }} is {{ $value }} blocks behind {{ $labels.instance }}, though connected"
          todo: tallyctl peers. Is its disk slow (tallyctl doctor there), or the link?

      - alert: TallyFork
        expr: tally_forked_streams > 0
        labels: {severity: page}
        annotations:
          summary: A stream forks, as {{ $labels.instance }} knows. One key has signed two histories
          todo: Was a snapshot of a running machine resumed, or one copied? tallyctl status names the stream

      - alert: TallyCopiedMachine
        expr: tally_peer_rivals > 0
        labels: {severity: page}
        annotations:
          summary: Two machines run with the key of {{ $labels.peer }}
          todo: End the one that should not be there. What both counted stands

      - alert: TallyStatesDiffer
        expr: tally_peer_differs > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} and {{ $labels.peer }} hold the same blocks and have different totals"
          todo: tallyctl verify on both. The one that fails is to be set aside and to join again

      - alert: TallyCopiesMissing
        expr: tally_not_serving{reason="copies"} == 1
        for: 30s
        labels: {severity: page}
        annotations:
          summary: Fewer nodes than copies= asks for hold what was counted, so {{ $labels.instance }} refuses new counts
          todo: Bring nodes back (tallyctl peers), or lower copies= and reload

      - alert: TallyEtcdTroubled
        expr: tally_etcd_troubled == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is not served by etcd, so its callers hear PROVISIONAL numbers, or none"
          todo: tallyctl status names the cause. More than half of the members of etcd have to run - journalctl -u etcd

      - alert: TallyEtcdAdvice
        expr: tally_etcd_advised == 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: The etcd of {{ $labels.instance }} has a database that fills up, a version that can lose data, or a damaged member
          todo: tallyctl doctor says which, and what to do before etcd fails

      - alert: TallyEtcdLost
        expr: tally_etcd_epoch_doubted == 1
        labels: {severity: page}
        annotations:
          summary: Etcd was emptied or restored from an old copy, so {{ $labels.instance }} gives no FINAL numbers
          todo: Put etcd in order, then run tallyctl epoch on one node. No number is given twice

      - alert: TallyNumbersNotFinal
        expr: >-
          tally_etcd_epoch_open == 0 and on (instance) tally_etcd_epoch_doubted == 0 and
          on (instance) tally_etcd_troubled == 0
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} waits for other nodes before it gives FINAL numbers"
          todo: tallyctl peers names the node that is away or runs an old version. If it is gone for good, see tallyctl status

      - alert: TallySlow
        expr: histogram_quantile(0.99, rate(tally_count_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: One count in a hundred takes {{ $value | humanizeDuration }} on {{ $labels.instance }}
          todo: tallyctl doctor measures the disk's syncs; tally_commit_seconds_bucket shows their time

      - alert: TallyStrangers
        expr: rate(tally_peer_strangers_total[5m]) > 1 or on (instance) rate(tally_calls_refused_total[5m]) > 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: Somebody who may not keeps connecting to {{ $labels.instance }}
          todo: journalctl -u tally names addresses. Close the port to them, or complete allow= and the peers
