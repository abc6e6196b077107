# What decides about calls, and does no I/O.
add_library(tally_agi STATIC call/agi.c call/arguments.c call/call.c call/call_answer.c call/call_command.c call/call_input.c
    call/call_note.c call/call_words.c call/call_place.c call/call_dialplan.c call/call_question.c call/call_start.c call/call_text.c call/call_voter.c call/call_why.c call/misspelt.c call/script.c call/sent.c
    call/script_ask.c call/script_draft.c call/script_fixed.c call/script_keys.c call/script_line.c call/script_ready.c call/script_rules.c call/script_step.c
    call/script_table.c call/script_variable.c call/script_words.c)
target_link_libraries(tally_agi PUBLIC tally_common PkgConfig::SODIUM PRIVATE PkgConfig::INIH)

# What tallyd is made of beside its main files, apart so that tests reach it.
add_library(tally_server STATIC adopted.c asks.c backoff.c client.c figures.c gap.c holders.c listen.c orphan.c sandbox.c tether.c timers.c zone.c)
target_link_libraries(tally_server PUBLIC tally_agi tally_common PkgConfig::JANSSON PkgConfig::SECCOMP)

# The pages in the browser. Their files are in the program.
set(page ${CMAKE_CURRENT_SOURCE_DIR}/page)
add_custom_command(OUTPUT web_files.c
    COMMAND ${CMAKE_COMMAND} -DFOLDER=${page} -DOUT=web_files.c -P ${CMAKE_CURRENT_SOURCE_DIR}/web_files.cmake
    DEPENDS web_files.cmake ${page}/page.html ${page}/page.css ${page}/page.js ${page}/screen.html ${page}/screen.css
    ${page}/screen.js)
# What is served over HTTP, as texts.
add_library(tally_web STATIC metrics_text.c page_text.c rates.c web_text.c)
target_link_libraries(tally_web PUBLIC tally_server tally_ctl tally_common PkgConfig::JANSSON)

add_executable(tallyd master.c metrics.c reload.c service.c spawn.c tree.c web.c web_answer.c web_guests.c web_pages.c worker.c
    ${CMAKE_CURRENT_BINARY_DIR}/web_files.c)
target_link_libraries(tallyd PRIVATE tally_web tally_server tally_agi tally_warden tally_replica tally_common PkgConfig::MICROHTTPD
    PkgConfig::SYSTEMD PkgConfig::BSD Threads::Threads)

# Asterisk's side of a call, as agicall and tests play it; no I/O.
add_library(tally_fake STATIC agicall/fake.c agicall/fake_arguments.c agicall/fake_command.c agicall/fake_env.c agicall/fake_text.c
    agicall/fake_url.c agicall/fake_words.c agicall/histogram.c)
target_link_libraries(tally_fake PUBLIC m)

add_executable(agicall agicall/agicall.c agicall/options.c agicall/caller.c agicall/dialogue.c agicall/load.c
    agicall/stats.c)
target_link_libraries(agicall PRIVATE tally_fake tally_common PkgConfig::UV PkgConfig::JANSSON)

# Joins the pipes of Asterisk's AGI() with a node.
add_library(tally_greeting STATIC relay/greeting.c)
add_executable(tally-agi relay/relay.c relay/reach.c)
target_link_libraries(tally-agi PRIVATE tally_greeting tally_common)
add_dependencies(tallyd tally-agi) # So that who builds the node can install it.
install(TARGETS tallyd RUNTIME DESTINATION sbin)
install(TARGETS agicall tally-agi RUNTIME DESTINATION bin)
