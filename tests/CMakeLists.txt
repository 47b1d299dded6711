es_layer(simulator)
add_subdirectory(judge judge.build) # the program itself is called tests/judge
add_subdirectory(unit)
add_subdirectory(scenario scenario.build) # the program itself is called tests/scenario
add_subdirectory(sim)
if(ES_SANITIZE MATCHES fuzzer OR ES_LOOK_ONLY)
  add_subdirectory(fuzz)
endif()
if(CMAKE_BINARY_DIR MATCHES "/(dev|test)$")
  include(suite.cmake)
endif()
