# A library is a list of folders: a new file needs no line here.
file(GLOB sources CONFIGURE_DEPENDS watcher/*.c call/*.c)
add_library(tally_agi STATIC ${sources})
target_link_libraries(tally_agi PUBLIC tally_script)

# The files of the pages in the browser are in the program.
file(GLOB assets CONFIGURE_DEPENDS web/assets/* api/console/* api/openapi.json)
add_custom_command(OUTPUT web_files.c
    COMMAND ${CMAKE_COMMAND} -DFOLDER=${CMAKE_CURRENT_SOURCE_DIR} -DOUT=web_files.c
        -P ${CMAKE_CURRENT_SOURCE_DIR}/web/files.cmake
    DEPENDS web/files.cmake ${assets})

# All of tallyd but main(), so that tests reach it.
file(GLOB sources CONFIGURE_DEPENDS process/*.c metrics/*.c web/*.c listen/*.c worker/*.c history/*.c api/*.c master/*.c)
list(FILTER sources EXCLUDE REGEX "/master/master\\.c$")
add_library(tally_server STATIC ${sources} ${CMAKE_CURRENT_BINARY_DIR}/web_files.c)
target_link_libraries(tally_server PUBLIC tally_agi tally_import tally_warden tally_replica
    PRIVATE PkgConfig::SECCOMP PkgConfig::MICROHTTPD PkgConfig::SYSTEMD PkgConfig::BSD nng::nng Threads::Threads)

add_executable(tallyd master/master.c)
target_link_libraries(tallyd PRIVATE tally_server)

# Asterisk's side of a call, as agicall and tests play it; no I/O.
file(GLOB sources CONFIGURE_DEPENDS agicall/fake_asterisk/*.c)
add_library(tally_fake STATIC ${sources} agicall/histogram.c)
target_link_libraries(tally_fake PUBLIC m)

file(GLOB sources CONFIGURE_DEPENDS agicall/*.c)
list(FILTER sources EXCLUDE REGEX "/histogram\\.c$")
add_executable(agicall ${sources})
target_link_libraries(agicall PRIVATE tally_fake tally_common PkgConfig::UV PkgConfig::JANSSON)

# Joins the pipes of Asterisk's AGI() with a node.
add_library(tally_greeting STATIC agi_relay/greeting_from_agi_env.c)
target_link_libraries(tally_greeting PRIVATE tally_script)
add_executable(tally-agi agi_relay/relay_main.c agi_relay/connect_to_node.c)
target_link_libraries(tally-agi PRIVATE tally_greeting tally_common)
add_dependencies(tallyd tally-agi) # So that who builds the node can install it.
install(TARGETS tallyd RUNTIME DESTINATION sbin)
install(TARGETS agicall tally-agi RUNTIME DESTINATION bin)
