# Functions that turn our directories into targets.
#
# The compiler spends most of its time on templates that many files have in common. So several files are compiled as one, and
# no two files of a namespace can define the same name (docs/internals/design/code.md#builds-and-tiers).

# es_add_sources(TARGET FILE...): adds the files, and divides all of the target's into units of equal length.
function(es_add_sources target)
  target_sources(${target} PRIVATE ${ARGN})
  get_target_property(sources ${target} SOURCES)
  list(LENGTH sources files)
  if(ES_FILES_PER_UNIT GREATER 1 AND files GREATER 1)
    math(EXPR units "(${files} - 1) / ${ES_FILES_PER_UNIT} + 1")
    math(EXPR files_per_unit "(${files} - 1) / ${units} + 1")
    set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE ${files_per_unit})
  endif()
endfunction()

# es_own_target(TARGET [OPTIMIZED]): gives TARGET our flags. OPTIMIZED: it is optimised in a Debug build, too, and so cannot use
# the precompiled header.
function(es_own_target target)
  target_include_directories(${target} PUBLIC ${CMAKE_SOURCE_DIR})
  target_compile_options(${target} PRIVATE ${ES_OWN_FLAGS})
  if(OPTIMIZED IN_LIST ARGN)
    target_compile_options(${target} PRIVATE $<$<CONFIG:Debug>:-O1>)
  elseif(ES_PRECOMPILED_HEADER)
    target_precompile_headers(${target} REUSE_FROM es_precompiled_header)
  endif()
endfunction()

# es_layer(core [OPTIMIZED]): the modules that follow in and below this directory are only names for the library layer_core, so that
# small ones share a unit. A fuzz target needs too little of a layer for this to pay.
function(es_layer name)
  if(ES_SANITIZE MATCHES fuzzer)
    return()
  endif()
  add_library(layer_${name} STATIC)
  es_own_target(layer_${name} ${ARGN})
  set(ES_LAYER layer_${name} PARENT_SCOPE)
endfunction()

# es_module(raft DEPS base model wire LIBS tp_x): the library es_raft from the directory's *.cpp.
# DEPS: our modules. LIBS: any targets. ONLY, EXCEPT: patterns that select files.
function(es_module name)
  cmake_parse_arguments(arg "" "" "DEPS;LIBS;ONLY;EXCEPT" ${ARGN})
  list(TRANSFORM arg_DEPS PREPEND es_)
  if(NOT arg_ONLY)
    set(arg_ONLY *.cpp)
  endif()
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${arg_ONLY})
  if(arg_EXCEPT)
    file(GLOB_RECURSE others CONFIGURE_DEPENDS ${arg_EXCEPT})
    list(REMOVE_ITEM sources ${others})
  endif()
  if(ES_LAYER)
    add_library(es_${name} INTERFACE)
    target_link_libraries(es_${name} INTERFACE ${ES_LAYER})
    es_add_sources(${ES_LAYER} ${sources})
    target_link_libraries(${ES_LAYER} PUBLIC ${arg_DEPS} ${arg_LIBS})
  elseif(sources)
    add_library(es_${name} STATIC)
    es_add_sources(es_${name} ${sources})
    target_link_libraries(es_${name} PUBLIC ${arg_DEPS} ${arg_LIBS})
    es_own_target(es_${name})
  else()
    add_library(es_${name} INTERFACE)
    target_link_libraries(es_${name} INTERFACE ${arg_DEPS} ${arg_LIBS})
  endif()
endfunction()

# es_optimize_files(FILE...): optimises these files of the directory's module in a Debug build, too. This is for the loops
# that would otherwise take seconds.
function(es_optimize_files)
  if(CMAKE_BUILD_TYPE STREQUAL Debug AND ES_LAYER)
    set_source_files_properties(${ARGN} TARGET_DIRECTORY ${ES_LAYER} PROPERTIES COMPILE_OPTIONS -O1 SKIP_PRECOMPILE_HEADERS ON)
  endif()
endfunction()

# es_program(NAME OUTPUT_DIR LIBS...): an executable from the directory's main.cpp, in OUTPUT_DIR of the build directory.
function(es_program name output_dir)
  es_executable(${name} ${output_dir} main.cpp)
  target_link_libraries(${name} PRIVATE ${ARGN})
endfunction()

# es_executable(NAME OUTPUT_DIR SOURCE...)
function(es_executable name output_dir)
  add_executable(${name})
  es_add_sources(${name} ${ARGN})
  es_own_target(${name})
  if(ES_PRECOMPILED_HEADER)
    target_link_libraries(${name} PRIVATE es_precompiled_code)
  endif()
  target_link_options(${name} PRIVATE ${ES_OWN_LINK_FLAGS})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/${output_dir})
endfunction()

# es_unit_test(raft LIBS es_raft): the program tests/unit_raft from the directory's *.cpp, the files after SOURCES, and
# doctest's main.
function(es_unit_test name)
  cmake_parse_arguments(arg "" "" "LIBS;SOURCES" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cpp)
  es_executable(unit_${name} tests ${sources} ${arg_SOURCES})
  target_link_libraries(unit_${name} PRIVATE ${arg_LIBS} es_doctest_main)
endfunction()
