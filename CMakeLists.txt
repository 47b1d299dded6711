cmake_minimum_required(VERSION 4.4)
project(edgeswarm C CXX ASM)

if(CMAKE_SOURCE_DIR STREQUAL CMAKE_BINARY_DIR)
  message(FATAL_ERROR "build into a directory of its own: ./dev build [preset]")
endif()

set(oldest_compiler_GNU 16)
set(oldest_compiler_Clang 22)
if(NOT ES_CLIENT AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS "${oldest_compiler_${CMAKE_CXX_COMPILER_ID}}")
  message(FATAL_ERROR "edgeswarm needs GCC ${oldest_compiler_GNU} or clang ${oldest_compiler_Clang}, and ${CMAKE_CXX_COMPILER} has "
                      "version ${CMAKE_CXX_COMPILER_VERSION}; set CXX to a newer one, or use ./dev build, which fetches it")
endif()

set(CMAKE_C_STANDARD 23)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF) # No file imports a module, and scanned files are not compiled as one.
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF) # -std=gnu++23 defines the macro `linux`, which is also a directory and a namespace here
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(THREADS_PREFER_PTHREAD_FLAG ON)
find_package(Threads REQUIRED)

list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/toolchains/cmake)
include(flags)       # what every file of every target is compiled with
include(precompiled_header) # the first target, so that the libraries compile beside it
include(third_party) # tp_*
include(modules)     # es_module, es_unit_test, es_program
include(embed)       # es_embed_file, es_embed_program

if(ES_CLIENT)
  include(services/client.cmake)
  return()
endif()
add_subdirectory(core)
add_subdirectory(platform)
add_subdirectory(services)
include(install)
if(ES_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
