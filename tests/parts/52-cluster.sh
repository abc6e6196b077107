#!/bin/sh
# whole clusters, on loopback and on hosts of their own: bad networks, loss of nodes, disks and keys, strangers
. tests/parts/lib.sh

build release tallyd tallyctl agicall resume || exit 0
step "a component is added" sh tests/component/add.sh "$TALLY_BUILD/component" || :
# What takes longest comes first.
TALLY_BIN=$(build_folder release)/bin TALLY_TMP=$TALLY_LOGS/tmp TALLY_JOBS=$(jobs_that_wait) python_tests cluster \
    test_limits_cluster test_join_failures test_join test_clone test_network test_final_numbers_under_faults test_votes test_upgrade test_rot test_cluster test_join_by_reload test_final_numbers test_copies test_example_component
