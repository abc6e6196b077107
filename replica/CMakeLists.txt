# A new component needs no line here.
file(GLOB_RECURSE core_sources CONFIGURE_DEPENDS core/*.c)
add_library(tally_replica STATIC
    board.c
    cluster.c
    cluster_entry.c
    cluster_files.c
    control.c
    control_calls.c
    control_cluster.c
    control_components.c
    control_count.c
    control_counters.c
    control_given.c
    control_node.c
    control_nodes.c
    control_peers.c
    control_request.c
    control_settings.c
    control_status.c
    dir.c
    doors.c
    finals.c
    gauges.c
    key.c
    page_board.c
    programs.c
    programs_folder.c
    programs_group.c
    questions.c
    room.c
    served.c
    state.c
    ticket.c
    warden_board.c
    workers.c
    zone_name.c
    cluster/admit.c
    cluster/application.c
    cluster/certificate.c
    cluster/council.c
    cluster/guests.c
    cluster/invitation.c
    cluster/report.c
    cluster/roster.c
    cluster/row.c
    cluster/steward.c
    log/disk_archive.c
    log/disk_archiver.c
    log/disk_copy.c
    log/disk_keeper.c
    log/disk_past.c
    log/disk_patient.c
    log/disk_place.c
    log/disk_posix.c
    log/disk_remove.c
    log/disk_view.c
    log/holes.c
    log/wal.c
    node/adoption.c
    node/checkpoint.c
    node/kept.c
    node/look.c
    node/making.c
    node/node.c
    node/recovery.c
    node/refusals.c
    node/search.c
    node/verify.c
    peers/agreement.c
    peers/catchup.c
    peers/copies.c
    peers/feeds.c
    peers/holdings.c
    peers/intake.c
    peers/join.c
    peers/members.c
    peers/line.c
    peers/link.c
    peers/network.c
    peers/pace.c
    peers/peer.c
    peers/peers.c
    peers/rivals.c
    peers/share.c
    peers/sockets.c
    peers/transfer.c
    peers/way.c
    peers/wire.c
    ${core_sources})
target_link_libraries(tally_replica PUBLIC tally_common PkgConfig::SODIUM nng::nng
    PRIVATE tally_etcd PkgConfig::UV PkgConfig::JANSSON Threads::Threads)

add_library(tally_etcd STATIC etcd/advice.c etcd/endpoints.c etcd/etcd.c etcd/etcd_text.c etcd/etcd_text_request.c etcd/health.c etcd/members.c
    etcd/trouble.c etcd/web.c)
target_link_libraries(tally_etcd PUBLIC tally_common PkgConfig::UV
    PRIVATE PkgConfig::CURL PkgConfig::JANSSON PkgConfig::SODIUM)

add_library(tally_warden STATIC warden/fence.c warden/look.c warden/plan.c warden/program.c warden/reach.c warden/sight.c warden/steps.c
    warden/warden.c)
target_link_libraries(tally_warden PUBLIC tally_replica PkgConfig::JANSSON PRIVATE tally_etcd)

# What of tallyctl is pure, and what unit tests need besides.
add_library(tally_ctl STATIC ctl/csv.c ctl/doubled.c ctl/etcd_settings.c ctl/events.c ctl/given.c ctl/history.c ctl/history_begin.c
    ctl/history_count.c ctl/history_filter.c ctl/interrupt.c ctl/member.c ctl/moment.c ctl/note_rows.c ctl/numbered.c ctl/out.c ctl/past.c ctl/sums.c ctl/top_figures.c
    ctl/top_view.c ctl/totals.c ctl/totals_line.c ctl/totals_words.c ctl/firewall.c ctl/verdict.c ctl/verdict_nodes.c ctl/words.c)
target_link_libraries(tally_ctl PUBLIC tally_replica tally_common PkgConfig::JANSSON m)

# All other files of ctl/: a new command needs no line here.
file(GLOB ctl_sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ctl/*.c)
get_target_property(ctl_library_sources tally_ctl SOURCES)
list(REMOVE_ITEM ctl_sources ${ctl_library_sources})
add_executable(tallyctl ${ctl_sources})
target_link_libraries(tallyctl PRIVATE tally_ctl tally_replica tally_agi tally_common PkgConfig::JANSSON
    PkgConfig::NCURSES)
install(TARGETS tallyctl RUNTIME DESTINATION bin)
