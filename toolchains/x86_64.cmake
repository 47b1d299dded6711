# The development host and QEMU guests: every x86-64 since 2003.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR x86_64)
set(CMAKE_LIBRARY_ARCHITECTURE x86_64-linux-gnu)
set(CMAKE_CROSSCOMPILING_EMULATOR qemu-x86_64-static)
include(${CMAKE_CURRENT_LIST_DIR}/gcc.cmake)
