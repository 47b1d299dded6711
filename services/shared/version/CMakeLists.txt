# Each build looks up the commit. This file is compiled only if the commit has changed.
set(commit ${CMAKE_CURRENT_BINARY_DIR}/commit.cpp)
add_custom_target(es_commit BYPRODUCTS ${commit}
                  COMMAND ${CMAKE_COMMAND} -DSOURCE=${CMAKE_SOURCE_DIR} -DOUT=${commit} -P ${CMAKE_SOURCE_DIR}/toolchains/cmake/commit.cmake VERBATIM)
add_library(es_version STATIC ${commit})
es_own_target(es_version)
add_dependencies(es_version es_commit)
