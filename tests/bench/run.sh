#!/bin/sh
# Measures Tally beside what it may be compared with, side by side in alternating rounds, and writes one Markdown
# table (table.md), pictures (summary.svg and others) and all figures for programs (figures.json) to build/bench/ (TALLY_BENCH). Installs what
# it compares with and draws with (redis-tools, etcd, python3-matplotlib). A busy machine gives poor figures.
# The exit code is 1 if a part cannot finish or finds wrong data. A missed goal is not an error.
#
#   sh tests/bench/run.sh [--quick] [--rounds N] [--seconds S] [--only PARTS] [--soak MINUTES] [--baseline DIR]
#                         [--lines N] [--no-build] [--no-install]
#
#   --quick          about 3 minutes in place of 25: short rounds, small logs; to see that it works
#   --rounds N       rounds of each figure, 5 unless told otherwise, 3 at most of what takes long
#   --seconds S      length of a round, 3
#   --only PARTS     with commas between them:
#                      asterisk   a request's CPU time in a real Asterisk, and its latency, beside DB(), CURL(), func_odbc and
#                                 a mock server; needs root and the chroot of tests/asterisk/rig.sh (ASTERISK_DIR)
#                      rules      the cost of a SIP call with all outbound rules, beside a call without rules; needs the same
#                      minutes    Asterisk's CPU time for a prepaid SIP call and for a minute of a forwarded call, beside a
#                                 call without minutes; needs the same
#                      load       throughput with the generator on its own CPU, with callers that take 1 ms to respond,
#                                 and with a real Asterisk
#                      calls      `hits` without its wait, 1 to 512 at a time: latency, calls/s, CPU; a sync is
#                                 one record at a time at the floor; single calls beside a busy loop on every CPU
#                      arrivals   the highest rate at which calls may arrive that wait for a second
#                      memory     of calls that wait
#                      counts     durable counts over the IPC, 1 to 1,024 outstanding; log per count
#                      log        log and synced blocks per count, quota and limit at 50,000 calls a day; log of a list
#                      metered    log per SIP call with minutes or outbound rules; needs root and Asterisk's chroot, and
#                                 runs only if it is named
#                      counters   1 to 1,000,000 of them, and a checkpoint of them
#                      recovery   over the log's length
#                      growth     a start, verify and fsck: ten times the counters
#                      past       export of one day out of a month with a call a second
#                      reports    a month of a million events of a counter, quota and limit: CPU time against SQLite,
#                                 and peak memory against a tenth of the events
#                      year       one day, and the last 20 events, of a year's log against that day alone; writes 4 GiB,
#                                 and runs only if it is named
#                      years      everyday tasks of a hotel and an office with ten years of history against one: CPU time
#                                 and memory, also in a pair; writes 2 GiB, and runs only if it is named
#                      cluster    three nodes beside one: throughput, delay, catch-up, CPU at rest
#                      fetch      a new node fetches 1 GiB of history against 100 MiB: CPU time, extra memory, and p99 of
#                                 calls; writes 2 GiB, and runs only if it is named
#                      finals     three nodes that get FINAL numbers from etcd, beside a client that only asks etcd
#                      notes      a read beside one of a counter, a million of them, and how late another node has them
#                      limits     a place beside a count, at one node and at three; how many round trips and syncs it takes
#                                 more; the memory of calls that hold one
#                      quotas     one hot key against many: CPU time and memory; listing ten times the keys;
#                                 rolling counts against fixed ones, and a restart with ten times as many
#                      phones     a page of the list of 2,000 phones against 200: CPU time; sorting and filtering them
#                                 in the console
#                      stays      bills and stays with ten times the calls, and with ten times the check-outs, and a bill
#                                 with prices: CPU time
#                      pages      1,000 screens with a page of results while calls are counted: how late both are
#                      http       durable counts over HTTP against the UNIX socket; calls beside 1,000 slow HTTP clients
#                      mixed      HTTP requests with half reads against counts alone, on a disk whose sync takes 5 ms
#                      consoles   ten open consoles on 100,000 counters and 100,000 quota keys: the node's CPU
#                      history    ten consoles on a month of a million events: the first page's CPU, and p99 of calls
#                      contention eight clients of three nodes increment one note by compare-and-set
#                      replace    import a million lines, then --replace with 1 % changed: CPU time, peak memory and log
#                      writes     CPU time and log for each note that is written over HTTP, in batches, or by a call
#                      merge      cluster join --merge of a million notes against 100,000, during calls
#                      lists      import, replace, export and delete ten million numbers against one million, during
#                                 calls; needs 4 GiB of memory, and runs only if it is named
#                      state      a million notes beside Redis: CPU time and memory of import, checkpoint, restart, backup
#                      lifecycle  ten million notes keep their digest through checkpoint, kill -9, backup, restore and a
#                                 joining node, during calls; needs 6 GiB of memory, and runs only if it is named
#                      sizes      network, checkpoint and kernel memory per count, counter and call; in no run unless it
#                                 is named
#                      soak       10 minutes of calls; likewise
#   --soak MINUTES   the soak besides, for so long
#   --baseline DIR   the bin directory of another build, for the parts `asterisk`, `load`, `calls`, `http`, `mixed`,
#                    `contention`, `log`, `replace`, `reports`, `rules`, `state`, `stays`, `writes` and `years`. `asterisk`
#                    and `rules` also need its source tree, in DIR/../..
#   --lines N        length of the list in the parts `replace`, `lists`, `state` and `lifecycle`; events in `reports`
#                    and `history`
#   --no-build       use what is in the build folder (TALLY_BUILD, build/ unless set) as it is
#   --no-install     install nothing; rows and pictures that lack something are left out, and named
#
# What it is compared with: a bare server without checks or state (bare.c), append and fdatasync in groups without
# anything else (floor.c), Redis with `appendonly yes, appendfsync always`, a client that only gets numbers from etcd
# (bare_etcd.c). Every count of Tally's is synced before
# it is answered, as always. Servers listen on loopback, on free ports; load generators share the machine
# with them.
set -eu

cd "$(dirname "$0")/../.."
build=${TALLY_BUILD:-build}
out=${TALLY_BENCH:-$build/bench} do_build=yes install=yes
say() { printf 'bench: %s\n' "$*" >&2; }

# What this script knows is taken out of the options; the rest is for bench.py.
left=$#
while [ "$left" -gt 0 ]; do
    case $1 in
    --no-build) do_build=no ;;
    --no-install) install=no ;;
    -h | --help) sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//;p}' "$0"; exit 0 ;;
    *) set -- "$@" "$1" ;;
    esac
    shift
    left=$((left - 1))
done

mkdir -p "$out"
if [ "$install" = yes ]; then
    TALLY_BUILD=$build sh deploy/setup.sh --bench || say "the comparisons that need missing packages are left out"
fi
if [ "$do_build" = yes ]; then
    # shellcheck source=deploy/build_dir.sh
    . deploy/build_dir.sh
    adopt_build_dir "$build"
    { cmake --preset release -B "$build" -DTALLY_TESTS=ON &&
        ninja -C "$build" tallyd tallyctl agicall bare bare_etcd floor bench_ipc bench_recovery bench_export \
            bench_api bench_quota_size make_history faulty fake_clock; } \
        >"$out/build.log" 2>&1 || {
        tail -n 20 "$out/build.log" >&2
        say "the build failed, see $out/build.log"
        exit 1
    }
fi
TALLY_BENCH=$out TALLY_BIN=$build/bin exec /usr/bin/python3 -B tests/bench/bench.py "$@"
