# Measures line and branch coverage of the directories in TALLY_COVERAGE. Other code stays optimised and uninstrumented.
list(TRANSFORM TALLY_COVERAGE PREPEND ${CMAKE_SOURCE_DIR}/ OUTPUT_VARIABLE patterns)
list(TRANSFORM patterns APPEND /*.c)
file(GLOB_RECURSE measured CONFIGURE_DEPENDS ${patterns})
set_source_files_properties(${measured} TARGET_DIRECTORY tally_common tally_replica tally_server sim PROPERTIES
    COMPILE_OPTIONS "--coverage;-O0;-U_FORTIFY_SOURCE;-Wno-maybe-uninitialized")
set_source_files_properties(simulation/pool.c TARGET_DIRECTORY sim PROPERTIES COMPILE_DEFINITIONS TALLY_COVERAGE)

list(TRANSFORM TALLY_COVERAGE REPLACE ".+" "--filter=\\0/" OUTPUT_VARIABLE filters)
add_custom_target(coverage_report
    COMMAND ${CMAKE_COMMAND} -E make_directory ${CMAKE_BINARY_DIR}/report
    COMMAND gcovr ${filters} --print-summary --delete --html-details ${CMAKE_BINARY_DIR}/report/index.html
        --csv ${CMAKE_BINARY_DIR}/report/files.csv ${CMAKE_BINARY_DIR}
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} VERBATIM)
