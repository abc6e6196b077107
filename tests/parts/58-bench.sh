#!/bin/sh
# the benchmark's own code: a run that is too short to say anything has all its rows
. tests/parts/lib.sh

build release tallyd tallyctl agicall bare bare_etcd floor bench_ipc bench_recovery bench_export faulty || exit 0
short_run() {
    TALLY_BUILD=$(build_folder release) TALLY_BENCH=$TALLY_LOGS/bench sh tests/bench/run.sh --no-install --no-build \
        --quick --rounds 1 --seconds 0.1 --only calls,memory,counts,recovery,growth,past,finals,notes,limits,sizes || return 1
    # Where Redis or what draws is not there, a note says so; anything else that is left out is an error.
    ! grep '^- .*\(rows are left out:\|calls failed\)' "$TALLY_LOGS/bench/table.md" || return 1
    for row in 'hits.*512 at a time: calls/s' '2,000 waiting' '1,024 outstanding: p99' 'recovery of 300,000' 'fsck' 'export of' \
        'recall., 64 at a time' 'hold a place' 'round trips more' \
        'etcd, 512 outstanding in all: p50' 'wire per count'; do
        grep -q "^| .*$row.* | [0-9]" "$TALLY_LOGS/bench/table.md" || return 1
    done
    [ ! -e "$TALLY_LOGS/bench/work" ]
}
step 'a short run has every row of its parts' short_run || :
