es_layer(simulator)
# The program itself is called tests/linearizability.
add_subdirectory(linearizability linearizability.build)
add_subdirectory(unit)
add_subdirectory(scenario scenario.build) # the program itself is called tests/scenario
add_subdirectory(sim)
add_subdirectory(bench)
if(ES_SANITIZE MATCHES fuzzer OR ES_LINT_ONLY)
  add_subdirectory(fuzz)
endif()
if(CMAKE_BINARY_DIR MATCHES "/(dev|test)$")
  include(suite.cmake)
endif()
