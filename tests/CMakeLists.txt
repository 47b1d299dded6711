# The program itself is called tests/linearizability.
add_subdirectory(linearizability linearizability.build)
if(ES_PRODUCT) # few unit tests run with a product's flags, and the tests that run them build them by name
  add_subdirectory(unit EXCLUDE_FROM_ALL)
else()
  add_subdirectory(unit)
endif()
add_subdirectory(scenario scenario.build) # the program itself is called tests/scenario
add_subdirectory(sim)
add_subdirectory(bench)
if(ES_SANITIZE MATCHES fuzzer OR ES_LINT_ONLY)
  add_subdirectory(fuzz)
endif()

include(suite/functions.cmake)
include(suite/programs.cmake)
if(ES_WHOLE_SUITE)
  include(suite/development.cmake)
  include(suite/release.cmake)
endif()
