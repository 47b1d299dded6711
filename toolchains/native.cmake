# GCC for this machine. Its programs load the shared libraries that have come with it, such as those of the sanitizers.
set(CMAKE_LIBRARY_ARCHITECTURE ${CMAKE_HOST_SYSTEM_PROCESSOR}-linux-gnu)
include(${CMAKE_CURRENT_LIST_DIR}/gcc.cmake)
set(libraries ${CMAKE_SYSROOT}/usr/lib/${CMAKE_LIBRARY_ARCHITECTURE})
file(GLOB loader ${libraries}/ld-linux-*.so.?)
set(CMAKE_EXE_LINKER_FLAGS_INIT "-Wl,--dynamic-linker=${loader},--disable-new-dtags,-rpath=${libraries}")
