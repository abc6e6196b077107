#include "server/metrics/text.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/times.h"

static void put_family(FILE *to, const char *name, const char *type, const char *help)
{
    fprintf(to, "# HELP tally_%s %s\n# TYPE tally_%s %s\n", name, help, name, type);
}

/* Writes a label value, escaping backslash, double quote and newline as Prometheus
 * requires. */
static void put_label_value(FILE *to, const char *value)
{
    for (; *value != '\0'; value++) {
        if (*value == '\\' || *value == '"')
            fputc('\\', to);
        if (*value == '\n')
            fputs("\\n", to);
        else
            fputc(*value, to);
    }
}

static void put_metric(FILE *to, const char *name, const char *type, const char *help,
                       uint64_t value)
{
    put_family(to, name, type, help);
    fprintf(to, "tally_%s %" PRIu64 "\n", name, value);
}

static void put_histogram(FILE *to, const char *name, const char *help,
                          const struct times *times)
{
    uint64_t count = 0;

    put_family(to, name, "histogram", help);
    for (unsigned i = 0; i < TIMES_BUCKETS; i++) {
        count += figures_read(&times->bucket[i]);
        if (i < TIMES_BUCKETS - 1)
            fprintf(to, "tally_%s_bucket{le=\"%g\"} %" PRIu64 "\n", name,
                    (double)times_bounds_us[i] / 1e6, count);
        else
            fprintf(to, "tally_%s_bucket{le=\"+Inf\"} %" PRIu64 "\n", name, count);
    }
    fprintf(to, "tally_%s_sum %.6f\ntally_%s_count %" PRIu64 "\n", name,
            (double)figures_read(&times->sum_us) / 1e6, name, count);
}

static void put_calls(FILE *to, const struct figures *figures)
{
    static const char *const ends[CALL_ENDS] = {
        [CALL_END_DONE] = "done",        [CALL_END_HANGUP] = "hangup",
        [CALL_END_GONE] = "gone",        [CALL_END_EMPTY] = "empty",
        [CALL_END_NOT_AGI] = "not_agi",  [CALL_END_TOO_LONG] = "too_long",
        [CALL_END_TIME] = "out_of_time", [CALL_END_ERROR] = "error"};
    struct figures_worker sum;

    figures_sum(figures, &sum);
    put_metric(to, "calls_accepted_total", "counter", "FastAGI connections taken.",
               figures_read(&sum.taken));
    put_metric(to, "calls_refused_total", "counter",
               "Connections closed at once, for their address is not in allow.",
               figures_read(&sum.refused));
    put_metric(to, "calls_open", "gauge", "Calls now.", figures_read(&sum.open));
    put_family(to, "calls_ended_total", "counter", "Calls that ended, by how.");
    for (size_t i = 0; i < CALL_ENDS; i++)
        fprintf(to, "tally_calls_ended_total{how=\"%s\"} %" PRIu64 "\n", ends[i],
                figures_read(&sum.ended[i]));
    put_metric(to, "calls_cut_total", "counter",
               "Calls that a stop did not wait for any longer.", figures_read(&sum.cut));
    put_metric(to, "counts_asked_total", "counter", "Counts that calls asked for.",
               figures_read(&sum.counts));
    put_metric(
        to, "messages_repeated_total", "counter",
        "Questions that workers asked again because the state process had restarted.",
        figures_read(&sum.resends));
    put_histogram(to, "count_seconds",
                  "From a count's being asked by its call to its durable answer.",
                  &sum.answers);
}

static void put_processes(FILE *to, const struct figures_master *master)
{
    put_family(to, "process_starts_total", "counter",
               "Processes that the master started, by what they are.");
    fprintf(to,
            "tally_process_starts_total{process=\"worker\"} %" PRIu64 "\n"
            "tally_process_starts_total{process=\"state\"} %" PRIu64 "\n"
            "tally_process_starts_total{process=\"metrics\"} %" PRIu64 "\n"
            "tally_process_starts_total{process=\"web\"} %" PRIu64 "\n",
            figures_read(&master->workers_started), figures_read(&master->states_started),
            figures_read(&master->metrics_started), figures_read(&master->webs_started));
    put_metric(to, "reloads_total", "counter",
               "Configurations that SIGHUP brought into force.",
               figures_read(&master->reloads));
    put_metric(to, "reloads_refused_total", "counter",
               "Configurations that were refused, with the old one left in force.",
               figures_read(&master->reloads_refused));
}

static void put_totals(FILE *to, const struct gauges_totals *totals)
{
    if (totals->count == 0)
        return;
    put_family(to, "totals", "gauge",
               "Totals of the counters that [metrics] of tally.conf lists.");
    for (size_t i = 0; i < totals->count; i++) {
        fputs("tally_totals{counter=\"", to);
        put_label_value(to, totals->counter[i].name);
        fprintf(to, "\"} %" PRId64 "\n", totals->counter[i].total);
    }
    put_metric(to, "totals_left_out", "gauge",
               "1 if more counters are listed than the 100 that are shown.",
               totals->left_out);
}

/* Writes one metric with a sample per limit. A negative result of value_of() means that
 * the metric does not apply to that limit. */
static void put_limits(FILE *to, const struct gauges_totals *v, const char *name,
                       const char *type, const char *help,
                       int64_t (*value_of)(const struct core_limit *))
{
    bool wrote_family = false;

    for (const struct gauges_limit *l = v->limit; l < v->limit + v->limits; l++) {
        if (value_of(&l->figures) < 0)
            continue;
        if (!wrote_family)
            put_family(to, name, type, help);
        wrote_family = true;
        fprintf(to, "tally_%s{limit=\"", name);
        put_label_value(to, l->name);
        fprintf(to, "\",kind=\"%s\"} %" PRId64 "\n",
                l->figures.is_quota ? "quota" : "calls", value_of(&l->figures));
    }
}

static int64_t slots_used_of(const struct core_limit *limit)
{
    return limit->is_quota ? -1 : limit->slots_used;
}

static int64_t max_of(const struct core_limit *limit)
{
    return limit->keyed || limit->max == 0 ? -1 : limit->max;
}

static int64_t refused_of(const struct core_limit *limit)
{
    return (int64_t)limit->refused;
}

static void put_state(FILE *to, const struct gauges_view *v)
{
    put_metric(
        to, "joining", "gauge",
        "1 while no number is said, because the node is to catch up with a peer first.",
        v->joining);
    put_metric(
        to, "numbers_provisional", "gauge",
        "1 in a cluster, where another node may say the same number; 0: numbers are FINAL.",
        v->provisional);
    put_metric(to, "disk_full", "gauge",
               "1 while a segment or checkpoint cannot be made, mostly for want of room.",
               v->full);
    if (v->disk > 0) {
        put_metric(to, "disk_bytes", "gauge",
                   "Size of the state directory's file system.", v->disk);
        put_metric(to, "disk_free_bytes", "gauge",
                   "What this node may still write there.", v->disk_free);
    }
    put_metric(to, "forked_streams", "gauge",
               "Streams that fork and are taken no further: an alarm.", v->forks);
    put_metric(to, "counters", "gauge", "Counters that there are.", v->counters);
    put_metric(to, "streams", "gauge",
               "Streams of blocks that are held, ended ones included.", v->streams);
    put_metric(
        to, "blocks_total", "counter",
        "Blocks applied since the state process began, its recovery's and the peers' included.",
        v->blocks);
    put_metric(to, "counts_total", "counter", "Counts in those blocks.", v->counts);
    put_metric(to, "commits_total", "counter",
               "Syncs of the log since the state process began.", v->commits);
    put_metric(to, "log_bytes", "gauge", "Bytes of log that are kept.",
               v->log_end - v->log_first);
    put_metric(to, "log_written_bytes_total", "counter", "Bytes ever written to the log.",
               v->log_end);
    put_metric(to, "copies_wanted", "gauge",
               "Nodes that are to hold a count before it is answered.", v->copies);
    put_metric(to, "copies_nodes", "gauge",
               "Nodes that are there to hold it, this one included.", v->nodes);
    put_metric(to, "copies_waiting", "gauge", "Answers that wait for copies.",
               v->waiting);
    put_metric(to, "copies_late_total", "counter",
               "Answers that were UNKNOWN because copies came too late.", v->late);
    put_metric(to, "checkpoint_number", "gauge",
               "The last checkpoint's number; 0: none yet.", v->checkpoint);
    if (v->checkpoint_ms == 0)
        return;
    put_family(to, "checkpoint_timestamp_seconds", "gauge",
               "When the last checkpoint was made, if since the state process began.");
    fprintf(to, "tally_checkpoint_timestamp_seconds %.3f\n",
            (double)v->checkpoint_ms / 1000);
}

/* Writes a sample for every reason, even at 0, so that alerts see each one start and
 * end. */
static void put_readiness(FILE *to, const struct readiness *readiness)
{
    put_metric(to, "serving", "gauge",
               "1 if callers and programs are served, as /healthz tells.",
               readiness->reason == READINESS_YES);
    put_family(to, "not_serving", "gauge", "1 for the reason why nobody is served.");
    for (enum readiness_reason reason = READINESS_YES + 1;
         reason < READINESS_REASON_COUNT; reason++)
        fprintf(to, "tally_not_serving{reason=\"%s\"} %d\n", readiness_name(reason),
                readiness->reason == reason);
}

/* Writes one metric with a sample per peer. */
static void put_peer_metric(FILE *to, const struct gauges_view *v, const char *name,
                            const char *type, const char *help,
                            uint64_t (*value)(const struct peer_figures *peer))
{
    put_family(to, name, type, help);
    for (size_t i = 0; i < v->peers; i++) {
        fprintf(to, "tally_%s{peer=\"", name);
        put_label_value(to, v->peer[i].name);
        fprintf(to, "\"} %" PRIu64 "\n", value(&v->peer[i]));
    }
}

#define PEER_METRICS(X)                                                                  \
    X(connected, "gauge", "1 while there is a conversation with the peer.",              \
      peer->connected)                                                                   \
    X(behind_blocks, "gauge",                                                            \
      "Blocks that are here and not yet there, as far as the peer has said.",            \
      peer->lacks)                                                                       \
    X(too_far, "gauge",                                                                  \
      "1 while the peer lacks what the log no longer has, and is offered a checkpoint.", \
      peer->too_far)                                                                     \
    X(differs, "gauge",                                                                  \
      "1 where the peer held the same blocks and had another state: an alarm.",          \
      peer->differs)                                                                     \
    X(rivals, "gauge", "1 where two processes with the peer's key are alive: an alarm.", \
      peer->rivals)                                                                      \
    X(blocks_sent_total, "counter", "Blocks sent to the peer.", peer->sent)              \
    X(blocks_received_total, "counter", "New blocks that came from the peer.",           \
      peer->received)                                                                    \
    X(blocks_refused_total, "counter", "Blocks from the peer that were refused.",        \
      peer->refused)                                                                     \
    X(messages_forged_total, "counter",                                                  \
      "Messages under the peer's name that it has not sealed for this node.",            \
      peer->forged)                                                                      \
    X(messages_stale_total, "counter",                                                   \
      "Messages of the peer that were repeated, overtaken or of another run.",           \
      peer->stale)
#define PEER_VALUE(name, type, help, expression)                 \
    static uint64_t peer_##name(const struct peer_figures *peer) \
    {                                                            \
        return expression;                                       \
    }
PEER_METRICS(PEER_VALUE)

static void put_peers(FILE *to, const struct gauges_view *v)
{
    put_metric(to, "peers", "gauge", "Other nodes that the configuration names.",
               v->peers);
    put_metric(to, "peer_strangers_total", "counter",
               "Messages on peer-listen that no peer has sealed.", v->network.strangers);
    put_metric(to, "peer_cut_off_total", "counter",
               "Connections closed for sending such.", v->network.cut_off);
    if (v->peers == 0)
        return;
#define PEER_PUT(name, type, help, expression) \
    put_peer_metric(to, v, "peer_" #name, type, help, peer_##name);
    PEER_METRICS(PEER_PUT)
}

/* Writes nothing unless the node is configured to use etcd. */
static void put_etcd(FILE *to, const struct gauges_etcd *etcd,
                     const struct times *latencies)
{
    if (!etcd->used)
        return;
    put_metric(to, "etcd_reached", "gauge", "1 if etcd answered the last request.",
               etcd->reached);
    put_metric(
        to, "etcd_troubled", "gauge",
        "1 while etcd does not answer, or refuses what this node asks of it: an alarm.",
        etcd->troubled);
    put_metric(
        to, "etcd_advised", "gauge",
        "1 while etcd works, and tallyctl doctor advises to change something about it.",
        etcd->advised);
    put_histogram(to, "etcd_answer_seconds", "From a request to the answer of etcd.",
                  latencies);
    put_metric(to, "etcd_requests_failed_total", "counter",
               "Requests that etcd refused or did not answer.", etcd->failed);
    put_metric(
        to, "etcd_epoch", "gauge",
        "The epoch that this node is in, the same on all nodes; 0: none was ever begun.",
        etcd->epoch);
    put_metric(to, "etcd_epoch_open", "gauge",
               "1 while counts get FINAL numbers in that epoch.", etcd->open);
    put_metric(to, "etcd_epoch_doubted", "gauge",
               "1 if etcd lost what it knew of the epoch: an alarm.", etcd->doubted);
    put_metric(to, "etcd_waiting_counters", "gauge",
               "Counters with counts that have no FINAL number yet.", etcd->waiting);
}

char *metrics_text(const char *node_name, const struct figures *figures,
                   const struct gauges *gauges, const struct readiness *readiness)
{
    struct gauges_times times = {.commits = {.sum_us = 0}};
    struct gauges_view view;
    char *text = NULL;
    size_t len;
    FILE *to = open_memstream(&text, &len);
    bool up;

    if (to == NULL)
        return NULL;
    up = gauges_look(gauges, &view, &times);
    put_family(to, "info", "gauge", "1; what runs here.");
    fputs("tally_info{version=\"" TALLY_VERSION "\",node=\"", to);
    put_label_value(to, node_name);
    fputs("\"} 1\n", to);
    put_metric(
        to, "state_up", "gauge",
        "1 while the state process runs and has recovered; its figures are left out else.",
        up);
    put_readiness(to, readiness);
    put_calls(to, figures);
    put_processes(to, figures_of_master(figures));
    if (up) {
        put_state(to, &view);
        put_peers(to, &view);
        put_totals(to, &view.totals);
        put_limits(to, &view.totals, "limit_places", "gauge",
                   "Places of a limit that calls have, at all nodes.", slots_used_of);
        put_limits(to, &view.totals, "limit_max", "gauge",
                   "The maximum that a limit without of= was last asked with.", max_of);
        put_limits(to, &view.totals, "limit_refused_total", "counter",
                   "Callers whom a limit or quota has refused at this node.", refused_of);
        put_histogram(to, "commit_seconds", "Writing and syncing one block or more.",
                      &times.commits);
        put_etcd(to, &view.etcd, &times.etcd);
    }
    if (fclose(to) == 0)
        return text;
    free(text);
    return NULL;
}

char *metrics_text_health(const struct readiness *readiness)
{
    char *text = NULL;

    if (readiness->reason == READINESS_YES)
        return strdup("ok\n");
    if (asprintf(&text, "%s: %s\n%s\n", readiness_name(readiness->reason),
                 readiness->what, readiness->remedy) < 0)
        return NULL;
    return text;
}
