# The precompiled header of an unoptimised build with clang (docs/internals/design/code.md#builds-and-tiers). The templates that it
# instantiates are compiled once, into es_precompiled_code, instead of once for each unit.
if(NOT ES_PRECOMPILED_HEADER)
  return()
endif()
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL Clang OR NOT CMAKE_BUILD_TYPE STREQUAL Debug OR NOT ES_LLD)
  message(FATAL_ERROR "ES_PRECOMPILED_HEADER needs clang, lld and CMAKE_BUILD_TYPE=Debug; use the preset dev, or turn it off")
endif()

# That code refers to several modules. The linker drops what a program does not use before it looks for them.
# tests/check/unreached.py reports the functions that it has dropped.
add_compile_options(-ffunction-sections -fdata-sections)
add_link_options(--ld-path=${ES_LLD} -Wl,--gc-sections)

file(CONFIGURE OUTPUT empty.cpp CONTENT "")
add_library(es_precompiled_header OBJECT ${CMAKE_BINARY_DIR}/empty.cpp)
target_precompile_headers(es_precompiled_header PRIVATE ${CMAKE_CURRENT_LIST_DIR}/precompiled_header.h)
target_compile_options(es_precompiled_header PRIVATE ${ES_OWN_FLAGS} -fpch-codegen "SHELL:-Xclang -fno-pch-timestamp")
target_include_directories(es_precompiled_header PRIVATE ${CMAKE_SOURCE_DIR})
foreach(library json uv llhttp) # linking them would make the header wait for their code
  target_include_directories(es_precompiled_header SYSTEM PRIVATE $<TARGET_PROPERTY:tp_${library},INTERFACE_INCLUDE_DIRECTORIES>)
endforeach()

set(header CMakeFiles/es_precompiled_header.dir/cmake_pch.hxx.pch)
separate_arguments(flags UNIX_COMMAND "${CMAKE_CXX_FLAGS} ${CMAKE_CXX_FLAGS_DEBUG}")
get_directory_property(options COMPILE_OPTIONS)
add_custom_command(OUTPUT precompiled_code.o DEPENDS es_precompiled_header $<TARGET_OBJECTS:es_precompiled_header> VERBATIM
  COMMAND ${CMAKE_CXX_COMPILER} ${flags} ${options} -w -c ${header} -o precompiled_code.o)
add_library(es_precompiled_code STATIC ${CMAKE_BINARY_DIR}/precompiled_code.o)
set_target_properties(es_precompiled_code PROPERTIES LINKER_LANGUAGE CXX)
