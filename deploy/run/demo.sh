#!/bin/sh
# Places simulated calls until SIGTERM, for run.sh --demo: tickets, a vote, a trunk that fills up, a quota and notes.
#
#   setsid sh demo.sh AGICALL CONF...
#
# Each call goes to a random one of the nodes, whose paths must not contain spaces. The script needs a process group
# of its own, which it ends together with all calls in progress.
set -eu

agicall=$1
shift

# schedule CONF...: prints the arguments of one agicall per line, at the time when the call is due.
schedule() {
    awk -v confs="$*" '
        function random(n) { return int(rand() * n) }
        function call(words) { print "--conf", conf[1 + random(nodes)], words }
        BEGIN {
            nodes = split(confs, conf)
            srand()
            call("/remember night=off")
            call("/remember blacklist=robocalls of=+15555550100")
            call("/remember blacklist=premium-rate of=+1900*")
            for (tick = 0; ; tick++) {
                if (rand() < 0.6)
                    call("/count tickets")
                # Squaring the random number favors the first songs.
                if (tick == 0 || rand() < 0.8)
                    call(sprintf("--callerid +1555%07d /count song-%d once=agi_callerid vote=song",
                        2000000 + random(8000000), 1 + int(4 * rand() ^ 2)))
                # The trunk fills at once. After that, an average of six callers compete for its five slots.
                if (tick < 6 || rand() < 0.2)
                    call(sprintf("--think %ds /limit trunk=5", 10 + random(10)))
                # The first of four phones soon uses up its quota.
                if (tick < 4 || rand() < 0.3)
                    call(sprintf("--callerid %d /count,outbound,of=agi_callerid,max=10,per=hour",
                        201 + int(4 * rand() ^ 2)))
                if (tick % 20 == 0)
                    call(sprintf("--callerid +1555555%04d /remember agent=%d of=agi_callerid for=1h",
                        101 + random(99), 201 + random(4)))
                fflush()
                system("sleep 0.5")
            }
        }'
}

trap 'trap "" TERM; kill -TERM -$$; exit 0' TERM
schedule "$@" | xargs -L 1 -P 32 "$agicall" --quiet >/dev/null &
wait
