# What `cmake --install` installs. The Debian package begins with the same files (toolchains/package/build).
#
# systemd, udev and NetworkManager read lib/ on every system, so CMAKE_INSTALL_LIBDIR does not apply.

include(GNUInstallDirs)

install(TARGETS edgeswarm)
if(TARGET crun)
  install(TARGETS crun DESTINATION lib/edgeswarm)
endif()
install(PROGRAMS toolchains/package/mount-disk DESTINATION lib/edgeswarm)

install(FILES config/edgeswarm.conf config/network/dhcpcd.conf DESTINATION ${CMAKE_INSTALL_DATADIR}/edgeswarm)
install(FILES config/udev.rules DESTINATION lib/udev/rules.d RENAME 90-edgeswarm.rules)
install(FILES config/modules.conf DESTINATION lib/modules-load.d RENAME edgeswarm.conf)
install(FILES config/sysctl.conf DESTINATION lib/sysctl.d RENAME 60-edgeswarm.conf)
install(FILES config/network/NetworkManager.conf DESTINATION lib/NetworkManager/conf.d RENAME edgeswarm.conf)
install(FILES docs/guide/sites/boards.md TYPE DOC)

set(runnable_program ${CMAKE_CROSSCOMPILING_EMULATOR} ${CMAKE_BINARY_DIR}/edgeswarm)
if(CMAKE_CROSSCOMPILING AND NOT CMAKE_CROSSCOMPILING_EMULATOR)
  message(WARNING "edgeswarm writes its own manual pages and completions; set CMAKE_CROSSCOMPILING_EMULATOR to install them")
  set(runnable_program "")
endif()
configure_file(toolchains/cmake/install_generated.cmake.in install_generated.cmake @ONLY)
install(SCRIPT ${CMAKE_BINARY_DIR}/install_generated.cmake)
