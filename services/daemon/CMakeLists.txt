# Connects core, platform and services.
es_module(daemon DEPS driver node linux board json http images supply local logs api cli version EXCEPT main.cpp)

# Each build looks up the commit. This file is compiled only if the commit has changed.
set(commit ${CMAKE_CURRENT_BINARY_DIR}/commit.cpp)
add_custom_target(es_commit BYPRODUCTS ${commit}
                  COMMAND ${CMAKE_COMMAND} -DSOURCE=${CMAKE_SOURCE_DIR} -DOUT=${commit} -P ${CMAKE_SOURCE_DIR}/toolchains/cmake/commit.cmake VERBATIM)
add_library(es_version STATIC ${commit})
es_own_target(es_version)
set_target_properties(es_version PROPERTIES UNITY_BUILD OFF)
add_dependencies(es_version es_commit)

es_program(edgeswarm . es_daemon es_embedded_shim)
if(ES_PRODUCT AND ES_WHOLE)
  # The linker keeps the first copy of a template. That must be the API's, which can throw.
  target_sources(edgeswarm PRIVATE $<TARGET_OBJECTS:whole_services>)
endif()
if(ES_PRODUCT AND CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  # gold merges identical functions (the codec has many), which saves 5 % of the file. For aarch64, it ends with an internal error
  # if the code happens to need its fix for an erratum of the Cortex-A53, the processor of the Raspberry Pi 3.
  target_link_options(edgeswarm PRIVATE -fuse-ld=gold -Wl,--icf=safe,--icf-iterations=10,-O2)
endif()
