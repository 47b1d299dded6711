# Functions that turn our directories into targets.
#
# The compiler spends most of its time on templates that many files have in common. So several files
# are compiled as one: eight of a directory, or with ES_WHOLE, all files of a layer. The latter takes half
# the time for everything, but a minute or two after each change. In both cases, no two files of a
# namespace can define the same name.

function(es_own_target target)
  target_include_directories(${target} PUBLIC ${CMAKE_SOURCE_DIR})
  target_compile_options(${target} PRIVATE ${ES_OWN_FLAGS})
  set_target_properties(${target} PROPERTIES UNITY_BUILD ${ES_UNITY_BUILD})
  if(ES_WHOLE)
    set_target_properties(${target} PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
  endif()
endfunction()

# es_layer(core): with ES_WHOLE, the modules in and below this directory are only names for the library
# whole_core. The fuzz targets need too little of the other layers for this to pay.
function(es_layer name)
  # Only the API catches exceptions, those of nlohmann/json. It is linked before these two layers, so its copies of shared
  # templates are the ones that stay (decision 0043).
  if(ES_PRODUCT AND CMAKE_SIZEOF_VOID_P EQUAL 8 AND name MATCHES "^(core|platform)$")
    add_compile_options("$<$<COMPILE_LANGUAGE:CXX>:-fno-exceptions;-fno-asynchronous-unwind-tables;-fno-unwind-tables>")
  endif()
  # `./dev test` builds these presets after each change, and must not wait minutes for all of the core.
  if(name STREQUAL core AND CMAKE_BINARY_DIR MATCHES "/(test|aarch64)$")
    set(ES_WHOLE OFF PARENT_SCOPE)
    return()
  endif()
  if(ES_WHOLE AND (name STREQUAL core OR NOT ES_SANITIZE MATCHES fuzzer))
    add_library(whole_${name} STATIC)
    es_own_target(whole_${name})
    # Instrumented code is slow to optimise, and only the simulated clusters run long enough to gain from it.
    if(ES_SANITIZE AND name MATCHES "^(platform|services)$")
      target_compile_options(whole_${name} PRIVATE -O0)
    endif()
    set(ES_LAYER whole_${name} PARENT_SCOPE)
  endif()
endfunction()

# es_module(raft DEPS base model wire LIBS tp_x): the static library es_raft from the directory's *.cpp.
# DEPS: our modules. LIBS: any targets. ONLY, EXCEPT: patterns that select files.
function(es_module name)
  cmake_parse_arguments(arg "" "" "DEPS;LIBS;ONLY;EXCEPT" ${ARGN})
  list(TRANSFORM arg_DEPS PREPEND es_)
  if(NOT arg_ONLY)
    set(arg_ONLY *.cpp)
  endif()
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${arg_ONLY})
  if(arg_EXCEPT)
    file(GLOB others CONFIGURE_DEPENDS ${arg_EXCEPT})
    list(REMOVE_ITEM sources ${others})
  endif()
  if(ES_LAYER)
    add_library(es_${name} INTERFACE)
    target_link_libraries(es_${name} INTERFACE ${ES_LAYER})
    target_sources(${ES_LAYER} PRIVATE ${sources})
    target_link_libraries(${ES_LAYER} PUBLIC ${arg_DEPS} ${arg_LIBS})
  elseif(sources)
    add_library(es_${name} STATIC ${sources})
    target_link_libraries(es_${name} PUBLIC ${arg_DEPS} ${arg_LIBS})
    es_own_target(es_${name})
  else()
    add_library(es_${name} INTERFACE)
    target_link_libraries(es_${name} INTERFACE ${arg_DEPS} ${arg_LIBS})
  endif()
endfunction()

# es_program(NAME OUTPUT_DIR LIBS...): an executable from the directory's main.cpp, in
# build/<preset>/OUTPUT_DIR.
function(es_program name output_dir)
  es_executable(${name} ${output_dir} main.cpp)
  target_link_libraries(${name} PRIVATE ${ARGN})
endfunction()

# es_executable(NAME OUTPUT_DIR SOURCE...)
function(es_executable name output_dir)
  add_executable(${name} ${ARGN})
  es_own_target(${name})
  target_link_options(${name} PRIVATE ${ES_OWN_LINK_FLAGS})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/${output_dir})
endfunction()

# es_unit_test(raft LIBS es_raft): build/<preset>/tests/unit_raft from the directory's *.cpp, the files
# after SOURCES, and doctest's main. With ES_WHOLE, this is a link to a program with all tests of the
# layer, unless they must be ALONE. Products need only a few of them.
function(es_unit_test name)
  cmake_parse_arguments(arg "ALONE" "" "LIBS;SOURCES" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cpp)
  set(program unit_${name})
  if(ES_WHOLE AND NOT ES_PRODUCT AND NOT arg_ALONE)
    if(name MATCHES "^(linux_|board)")
      set(program units_of_platform)
    elseif(IS_DIRECTORY ${CMAKE_SOURCE_DIR}/services/${name})
      set(program units_of_services)
    else()
      set(program units_of_core)
    endif()
    file(CREATE_LINK ${program} ${CMAKE_BINARY_DIR}/tests/unit_${name} SYMBOLIC)
    add_custom_target(unit_${name})
    add_dependencies(unit_${name} ${program})
  endif()
  if(NOT TARGET ${program})
    es_executable(${program} tests)
  endif()
  target_sources(${program} PRIVATE ${sources} ${arg_SOURCES})
  target_link_libraries(${program} PRIVATE ${arg_LIBS} es_doctest_main)
endfunction()
