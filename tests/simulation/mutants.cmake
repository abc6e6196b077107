# Generates the copies of the product's sources that have the switches of mutants/*.toml, and defines use_mutants().
set(add_mutants /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/add_mutants.py)
set(mutated_dir ${CMAKE_CURRENT_BINARY_DIR}/mutated)

file(GLOB mutant_tables CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/mutants/*.toml)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${mutant_tables})
execute_process(COMMAND ${add_mutants} --list OUTPUT_VARIABLE mutated_paths COMMAND_ERROR_IS_FATAL ANY)
list(TRANSFORM mutated_paths PREPEND ${mutated_dir}/ OUTPUT_VARIABLE mutated_copies)
list(TRANSFORM mutated_paths PREPEND ${CMAKE_SOURCE_DIR}/ OUTPUT_VARIABLE mutated_originals)
# If one of them is deleted, CMake runs again, and the script names its entry.
file(GLOB mutated_originals CONFIGURE_DEPENDS ${mutated_originals})

# The script leaves unchanged copies untouched. As byproducts, they then cause no compilation under Make either.
add_custom_command(OUTPUT ${mutated_dir}.stamp BYPRODUCTS ${mutated_copies}
    COMMAND ${add_mutants} ${mutated_dir}
    COMMAND ${CMAKE_COMMAND} -E touch ${mutated_dir}.stamp
    DEPENDS ${CMAKE_CURRENT_LIST_DIR}/add_mutants.py ${mutant_tables} ${mutated_originals}
    COMMENT "Adding mutants" VERBATIM)
add_custom_target(mutated_sources DEPENDS ${mutated_dir}.stamp)

# use_mutants(TARGET) replaces each of the target's sources and headers that has mutants with its copy.
function(use_mutants target)
    get_target_property(originals ${target} SOURCES)
    set(sources "")
    foreach(source ${originals})
        if(source IN_LIST mutated_originals)
            file(RELATIVE_PATH path ${CMAKE_SOURCE_DIR} ${source})
            set(source ${mutated_dir}/${path})
        endif()
        list(APPEND sources ${source})
    endforeach()
    set_target_properties(${target} PROPERTIES SOURCES "${sources}")
    target_include_directories(${target} BEFORE PRIVATE ${mutated_dir})
    add_dependencies(${target} mutated_sources)

    # An object does not depend on a header's copy that does not exist yet. This definition is unused, but changes the
    # compiler's command when a header gains its first mutant or loses its last.
    set(headers ${mutated_paths})
    list(FILTER headers INCLUDE REGEX "\\.h$")
    string(MD5 headers "${headers}")
    target_compile_definitions(${target} PRIVATE MUTATED_HEADERS_${headers})
endfunction()
