#!/bin/sh
# whole servers with AddressSanitizer, UBSan and ThreadSanitizer
. tests/parts/lib.sh

for preset in asan tsan; do
    build "$preset" tallyd tallyctl agicall || continue
    sanitizers "$preset"
    # Under a sanitizer everything takes its time; what is looked for here is its reports.
    TALLY_BIN=$(build_folder "$preset")/bin TALLY_TMP=$TALLY_LOGS/tmp TALLY_SLOW=4 TALLY_LABEL="$preset: " \
        TALLY_TREE_KILLS=15 python_tests "$preset" \
        test_calls.Calls test_calls.Operation test_calls.Dialogue test_hostile test_metrics test_web test_web_pages.Served test_deadlines test_call_stress \
        test_limits.Quotas test_limits.Places.test_a_later_step_of_the_call_joins_its_connection_and_may_give_a_place_back test_restart \
        test_cluster.Loopback.test_three_nodes_under_load_come_to_the_same_totals \
        test_cluster.Loopback.test_garbage_on_the_peer_port_does_no_harm \
        test_join.Joining.test_two_machines_of_one_name_join_at_the_same_moment_and_no_tally_conf_changes \
        test_kills.Kills.test_load_while_the_state_process_is_killed_again_and_again_loses_no_call \
        test_kills.Kills.test_the_whole_tree_killed_at_random_moments_keeps_every_number_that_was_said
    reports_none "$preset" || :
done
