#!/bin/sh
# whole servers on loopback: calls, operation, refusals, hostile connections, a full disk
. tests/parts/lib.sh

build release tallyd tallyctl agicall nng_client kv_client store_client duplicate_number_log bench_ipc || exit 0
# What takes longest comes first.
TALLY_BIN=$(build_folder release)/bin TALLY_TMP=$TALLY_LOGS/tmp TALLY_JOBS=$(jobs_that_wait) python_tests servers \
    test_limits \
    test_getting_started \
    test_master \
    test_ctl_fsck \
    test_backup \
    test_watch \
    test_deploy \
    test_tallyctl \
    test_ctl_log \
    test_ctl_export \
    test_archive \
    test_ctl_doctor \
    test_ctl_commands \
    test_manual \
    test_client_api \
    test_client_api_docs \
    test_add \
    test_import \
    test_migration_docs \
    test_recipes_docs \
    test_notes \
    test_ipc \
    test_retire \
    test_top \
    test_ctl_status \
    test_etcd \
    test_etcd_metrics \
    test_etcd_revision_skew \
    test_simulated_etcd \
    test_agicall \
    test_tally_agi \
    test_calls \
    test_deadlines \
    test_call_stress \
    test_hostile \
    test_disk \
    test_run \
    test_metrics \
    test_metrics_page \
    test_version \
    test_web \
    test_browser \
    test_web_pages \
    test_screenshots \
    test_web_proxy \
    test_service \
    test_restart \
    test_listen \
    test_readiness \
    test_ctl_when_total_reached \
    test_reload \
    test_released_data \
    test_etcd_settings \
    test_documents
