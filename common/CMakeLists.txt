# A library is a list of folders: a new file needs no line here.
file(GLOB sources CONFIGURE_DEPENDS base/*.c text/*.c conf/*.c request/*.c rules/*.c ipc/*.c)
add_library(tally_common STATIC ${sources})
target_link_libraries(tally_common PUBLIC PkgConfig::SODIUM Threads::Threads)

file(GLOB sources CONFIGURE_DEPENDS agi/*.c script/*.c)
add_library(tally_script STATIC ${sources})
target_link_libraries(tally_script PUBLIC tally_common)

file(GLOB_RECURSE sources CONFIGURE_DEPENDS import/*.c)
add_library(tally_import STATIC ${sources})
target_link_libraries(tally_import PUBLIC tally_script PkgConfig::JANSSON PRIVATE PkgConfig::ZIP PkgConfig::EXPAT)
