include(GNUInstallDirs)

install(FILES man/agicall.1 man/tally-agi.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
install(FILES man/tally.conf.5 man/tallyctl-json.5 DESTINATION ${CMAKE_INSTALL_MANDIR}/man5)
install(FILES man/tallyctl.8 man/tallyd.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
install(FILES completion/tallyctl DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
install(DIRECTORY docs/ DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT manual FILES_MATCHING PATTERN *.md PATTERN *.png PATTERN *.svg)
install(CODE "set(DOC_DIR \"${CMAKE_INSTALL_DOCDIR}\")" COMPONENT manual)
install(SCRIPT install_manual.cmake COMPONENT manual)
install(FILES asterisk/extensions.conf asterisk/extensions-one-node.conf cluster.conf tally.nft monitoring/grafana.json monitoring/prometheus.yml
    monitoring/tally.rules.yml tally.conf
    DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples)
install(DIRECTORY examples DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT manual PATTERN __pycache__ EXCLUDE)

# configure.sh chooses the port, and copies extensions_tally.conf to /etc/tally with the node's URL and a country's table.
file(GLOB include_files CONFIGURE_DEPENDS asterisk/extensions_tally*.conf)
install(FILES ${include_files} ports.sh tally.conf DESTINATION ${CMAKE_INSTALL_DATADIR}/tally)
install(PROGRAMS configure.sh restart_instances.sh DESTINATION ${CMAKE_INSTALL_DATADIR}/tally)
install(PROGRAMS asterisk/setup.sh DESTINATION ${CMAKE_INSTALL_DATADIR}/tally)
install(FILES asterisk/calling_codes.txt DESTINATION ${CMAKE_INSTALL_DATADIR}/tally)
install(DIRECTORY asterisk/countries DESTINATION ${CMAKE_INSTALL_DATADIR}/tally)
install(DIRECTORY freepbx DESTINATION ${CMAKE_INSTALL_DATADIR}/tally PATTERN setup.sh EXCLUDE PATTERN module.sh EXCLUDE)
install(PROGRAMS freepbx/setup.sh freepbx/module.sh DESTINATION ${CMAKE_INSTALL_DATADIR}/tally/freepbx)

# The portable build names its loader and libraries in the programs themselves. Unlike a wrapper script, this leaves
# /proc/self/exe and the environment alone. DT_RPATH, unlike DT_RUNPATH, also applies to the libraries' dependencies.
set(TALLY_LOADER "" CACHE STRING "For package.sh --portable: the installed path of the bundled dynamic loader")
if(TALLY_LOADER)
    get_filename_component(bundled ${TALLY_LOADER} DIRECTORY)
    foreach(program tallyd tallyctl)
        target_compile_definitions(${program} PRIVATE TALLY_GCONV_DIR="${bundled}/gconv")
    endforeach()
    foreach(program tallyd tallyctl agicall tally-agi)
        target_sources(${program} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/portable/runtime.c)
        target_link_options(${program} PRIVATE LINKER:--dynamic-linker=${TALLY_LOADER},-rpath=${bundled},--disable-new-dtags)
    endforeach()
endif()

# One unit for the node of a machine, and a template for several of them: tally@NAME has /etc/tally/NAME.conf and
# /var/lib/tally-NAME. They are written when they are installed, because `cmake --install --prefix` chooses the folder
# of tallyd only then.
set(TALLY_UNIT_DIR lib/systemd/system CACHE STRING "Where systemd looks for units, below the prefix if it is relative")
function(install_units suffix instance which conf state unit)
    foreach(template tally.service tally-backup.service tally-backup.timer)
        string(REPLACE . ${suffix}. file ${template})
        install(CODE "
            set(BIN \"\${CMAKE_INSTALL_PREFIX}/bin\")
            set(SBIN \"\${CMAKE_INSTALL_PREFIX}/sbin\")
            set(INSTANCE \"${instance}\")
            set(WHICH \"${which}\")
            set(CONF \"${conf}\")
            set(STATE \"${state}\")
            set(UNIT \"${unit}\")
            configure_file(\"${CMAKE_CURRENT_SOURCE_DIR}/systemd/${template}.in\" \"${CMAKE_CURRENT_BINARY_DIR}/${file}\" @ONLY)")
        install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${file} DESTINATION ${TALLY_UNIT_DIR})
    endforeach()
endfunction()
install_units("" "" "" /etc/tally/tally.conf tally tally)
install_units(@ @%i " (%i)" /etc/tally/%i.conf tally-%i tally@NAME)
install(FILES systemd/tally-hook@.service DESTINATION ${TALLY_UNIT_DIR})
