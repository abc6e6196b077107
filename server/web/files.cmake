# Writes the static files of the HTTP servers as C: cmake -DFOLDER=server -DOUT=web_files.c -P files.cmake
set(type.html "text/html; charset=utf-8")
set(type.css "text/css; charset=utf-8")
set(type.js "text/javascript; charset=utf-8")
set(type.json application/json)

# embed(TABLE NAMES PATHS) appends the array TABLE, in which the files in the list NAMES have the URL paths in PATHS.
function(embed table names paths)
    set(rows "")
    foreach(name path IN ZIP_LISTS names paths)
        file(READ ${FOLDER}/${name} bytes HEX)
        string(REGEX REPLACE "(..)" "0x\\1," bytes "${bytes}")
        string(MAKE_C_IDENTIFIER ${table}/${name} array)
        get_filename_component(extension ${name} LAST_EXT)
        if(NOT DEFINED type${extension})
            message(FATAL_ERROR "${name}: files.cmake has no Content-Type for ${extension}")
        endif()
        file(APPEND ${OUT} "static const unsigned char ${array}[] = {${bytes}};\n")
        string(APPEND rows "    {\"${path}\", \"${type${extension}}\", ${array}, sizeof ${array}},\n")
    endforeach()
    file(APPEND ${OUT} "const struct web_file ${table}[] = {\n${rows}};\n"
        "const size_t ${table}_count = sizeof ${table} / sizeof ${table}[0];\n")
endfunction()

file(WRITE ${OUT} "#include \"server/web/embedded_files.h\"\n\n")
set(names page.html page.css page.js screen.html screen.css screen.js shares.js)
list(TRANSFORM names PREPEND web/assets/)
embed(web_files "${names}" "/;/page.css;/page.js;*;/screen.css;/screen.js;/shares.js")

# Each file of the console is served under its name, and index.html as /.
file(GLOB names RELATIVE ${FOLDER} ${FOLDER}/api/console/*)
list(TRANSFORM names REPLACE "^api/console/(index\\.html$)?" / OUTPUT_VARIABLE paths)
embed(api_files "${names};web/assets/shares.js;api/openapi.json" "${paths};/shares.js;/v1/openapi.json")
