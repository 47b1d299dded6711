# 32-bit boards: ARMv7-A with hardware floating point, Cortex-A7 (Raspberry Pi 2) and later.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR arm)
set(CMAKE_LIBRARY_ARCHITECTURE arm-linux-gnueabihf)
set(CMAKE_CROSSCOMPILING_EMULATOR qemu-arm-static)
set(processor_flags "-march=armv7-a+fp -mfpu=vfpv3-d16")
include(${CMAKE_CURRENT_LIST_DIR}/gcc.cmake)
