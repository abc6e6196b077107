# The simulator. Its copy of what it tests is compiled with mutants (replica/core/mutant.h),
# which are all off unless one is asked for.
set(tested
    questions
    ticket
    cluster/admit
    cluster/application
    cluster/council
    cluster/guests
    cluster/invitation
    cluster/report
    cluster/roster
    cluster/row
    cluster/steward
    log/disk_keeper
    log/holes
    log/wal
    node/adoption
    node/checkpoint
    node/kept
    node/making
    node/node
    node/recovery
    node/refusals
    node/search
    node/verify
    peers/agreement
    peers/catchup
    peers/copies
    peers/feeds
    peers/holdings
    peers/intake
    peers/join
    peers/members
    peers/link
    peers/pace
    peers/peer
    peers/peers
    peers/rivals
    peers/share
    peers/transfer)
list(TRANSFORM tested PREPEND ${CMAKE_SOURCE_DIR}/replica/)
list(TRANSFORM tested APPEND .c)
file(GLOB_RECURSE core_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/replica/core/*.c)
add_library(tally_replica_mutants STATIC ${tested} ${core_sources})
target_compile_definitions(tally_replica_mutants PUBLIC TALLY_MUTANTS)
target_link_libraries(tally_replica_mutants PUBLIC tally_common PkgConfig::SODIUM)

# A simulated etcd, and the way to it.
add_library(sim_store STATIC kv_copy.c kv_form.c revisions.c rng.c schedule.c store.c store_net.c versions.c)
foreach(test test_final test_shared test_spellings test_store test_store_net test_votes test_votes_golden)
    target_link_libraries(${test} PRIVATE sim_store)
endforeach()

add_executable(store_ask store_ask.c)
target_link_libraries(store_ask PRIVATE sim_store tests_lib)

add_executable(sim main.c pool.c
    sim.c process.c clients.c damage.c check.c
    absent.c alone.c cluster.c cluster_plan.c etcd_members.c forgotten.c heir.c month.c numbers.c patience.c sim_etcd.c sim_further.c sim_limits.c sim_notes.c
    joins.c joins_check.c joins_etcd.c joins_people.c
    member.c load.c net.c spy.c faults.c archive.c ballots.c ledger.c cluster_check.c log_check.c
    history.c idmap.c format.c simdisk.c fastcrypto.c mutants.c trace.c ${CMAKE_SOURCE_DIR}/server/asks.c
    ${CMAKE_SOURCE_DIR}/tests/lib/snapshot.c ${CMAKE_SOURCE_DIR}/tests/lib/spoken.c)
target_link_libraries(sim PRIVATE sim_store tally_replica_mutants tally_common PkgConfig::SODIUM)

# What no tallyd does, for tests of servers.
add_executable(resume ${CMAKE_SOURCE_DIR}/tests/faults/resume.c mutants.c)
target_link_libraries(resume PRIVATE tally_replica_mutants tally_replica tally_common PkgConfig::SODIUM)
