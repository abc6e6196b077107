#!/bin/sh
# Places simulated calls until SIGTERM, for run.sh --demo: tickets, a vote, and a trunk that fills up.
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
                fflush()
                system("sleep 0.5")
            }
        }'
}

trap 'trap "" TERM; kill -TERM -$$; exit 0' TERM
schedule "$@" | xargs -L 1 -P 32 "$agicall" --quiet >/dev/null &
wait
