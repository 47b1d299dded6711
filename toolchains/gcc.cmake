# The GCC that `./dev setup` unpacks for the triplet in CMAKE_LIBRARY_ARCHITECTURE (dev/compilers.bash).
include(${CMAKE_CURRENT_LIST_DIR}/cmake/cache.cmake)
set(gcc ${ES_CACHE}/gcc-16/${CMAKE_LIBRARY_ARCHITECTURE})
if(NOT EXISTS ${gcc})
  message(FATAL_ERROR "GCC for ${CMAKE_LIBRARY_ARCHITECTURE} has not been downloaded; run ./dev setup")
endif()
set(CMAKE_SYSROOT ${gcc}/root)
set(CMAKE_C_COMPILER ${gcc}/root/usr/bin/${CMAKE_LIBRARY_ARCHITECTURE}-gcc-16)
set(CMAKE_CXX_COMPILER ${gcc}/root/usr/bin/${CMAKE_LIBRARY_ARCHITECTURE}-g++-16)
foreach(language C CXX ASM)
  set(CMAKE_${language}_FLAGS_INIT "-B${gcc}/tools ${processor_flags}")
endforeach()
set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY) # Only the targets know which C library they link.
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
