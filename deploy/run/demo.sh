#!/bin/sh
# Places simulated calls until SIGTERM, for run.sh --demo: tickets, a vote, a trunk that fills up, a quota, notes,
# a locked phone and two prepaid ones.
#
#   setsid sh demo.sh AGICALL CONF...
#
# Each call goes to a random one of the nodes, whose paths must not contain spaces. The script needs a process group
# of its own, which it ends together with all calls in progress.
set -eu

agicall=$1
shift

# set_up_phones CONF: locks 207 for toll fraud, sells 302 some minutes, and lets 303 call without credit.
set_up_phones() {
    for _ in 1 2 3 4; do
        "$agicall" --conf "$1" --quiet --var TALLY_FRAUD_CAP=3,for=1h \
            /@charge,phone=207,route=abroad,dialed=011442079460000
    done
    # This is how tally-minutes reports a call without credit. The node denies it.
    "$agicall" --conf "$1" --quiet /count,prepaid,of=303,max=0,by=2147483647 2>&1 || :
    "${agicall%/*}/tallyctl" -c "$1" add prepaid -60 --of 302 --per none --reason 'paid at the desk'
    for seconds in 95 412 187; do
        "$agicall" --conf "$1" --quiet /count,prepaid,of=302 "by=$(((seconds + 59) / 60))" \
            "call-details=$seconds/+155555501$((seconds % 100))/$(date +%s).$seconds"
    done
}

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
set_up_phones "$1" >/dev/null &
schedule "$@" | xargs -L 1 -P 32 "$agicall" --quiet >/dev/null &
wait
