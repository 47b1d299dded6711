# Functions that register tests with CTest.
#
# A name begins with the kind of the test: unit.raft, e2e.network.ipv6. Its label is the value of the variable `tier`: quick, full
# or release.PART. What a test needs (a build, downloaded programs) is a fixture.

set(dev ${CMAKE_SOURCE_DIR}/dev)
set(python /usr/bin/python3 -B) # Debian's, for which ./dev setup has installed the modules
set(pytest ${python} -m pytest -v -rA --color=no --show-capture=all -o faulthandler_timeout=900)

# Real clusters mostly wait, so more of them run than there are processors. One build uses all processors, and may use all memory.
cmake_host_system_information(RESULT cpus QUERY NUMBER_OF_LOGICAL_CORES)
set(background ${cpus})
math(EXPR labs "${cpus} + 4")
math(EXPR labs_per_cpu "(${labs} + ${cpus} - 1) / ${cpus}") # tests/lib/waiting.py multiplies its timeouts by this.
math(EXPR emulators "(${cpus} + 1) / 2")
set(builds 1)
foreach(resource cpus background labs emulators builds)
  list(APPEND slots "\"${resource}\": [{\"id\": \"0\", \"slots\": ${${resource}}}]")
endforeach()
list(JOIN slots ", " slots)
file(WRITE ${CMAKE_BINARY_DIR}/resources.json "{\"version\": {\"major\": 1, \"minor\": 0}, \"local\": [{${slots}}]}\n")

# es_test(NAME [FIRST] [ALONE] [USES resource] [TIMEOUT seconds] [NEEDS fixture...] [ENVIRONMENT NAME=VALUE...] COMMAND word...)
# FIRST: a long test, which should start early. ALONE: no other test runs beside it. The resource is one of `cpus` (default), `labs`,
# `emulators`, `builds` and `background`. The last two only compute, and give way to the tests that have deadlines.
function(es_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "FIRST;ALONE" "USES;TIMEOUT" "NEEDS;ENVIRONMENT;COMMAND")
  set(timeout_s 900)
  if(NOT arg_USES)
    set(arg_USES cpus)
  elseif(arg_USES MATCHES "^(builds|background)$")
    list(PREPEND arg_COMMAND nice -n 15)
    set(timeout_s 7200)
  endif()
  if(arg_USES STREQUAL "labs" AND NOT arg_ALONE)
    list(APPEND arg_ENVIRONMENT ES_LABS_PER_CPU=${labs_per_cpu})
  endif()
  if(arg_TIMEOUT)
    set(timeout_s ${arg_TIMEOUT})
  endif()
  if(ES_WHOLE_SUITE AND NOT tier STREQUAL fixture) # what a fixture has made may be gone, so it always runs
    list(PREPEND arg_COMMAND ${CMAKE_SOURCE_DIR}/tests/tools/resumable.sh ${name})
  endif()
  add_test(NAME ${name} COMMAND ${arg_COMMAND} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES LABELS "${tier}" TIMEOUT ${timeout_s} RESOURCE_GROUPS ${arg_USES}:1 RUN_SERIAL ${arg_ALONE}
                       FIXTURES_REQUIRED "${arg_NEEDS}" ENVIRONMENT "${arg_ENVIRONMENT}")
  if(arg_FIRST)
    set_tests_properties(${name} PROPERTIES COST 1000)
  endif()
endfunction()

# es_fixture(NAME ...): a step that runs before the tests that need it, and is not counted. Arguments as for es_test.
function(es_fixture name)
  set(tier fixture)
  es_test(${name} TIMEOUT 7200 ${ARGN})
  set_tests_properties(${name} PROPERTIES FIXTURES_SETUP ${name} COST 2000)
endfunction()

# es_build(NAME PRESET [TARGET]...): the fixture build.NAME.
function(es_build name preset)
  es_fixture(build.${name} USES builds COMMAND ${dev} build ${preset} ${ARGN})
endfunction()

# es_e2e_test(NAME SUBJECT.FILE PRESET ...): tests/e2e/SUBJECT/test_FILE.py with the daemon of PRESET. More arguments go to pytest,
# or to es_test if they begin with one of its keywords.
function(es_e2e_test name file preset)
  string(REPLACE . /test_ file ${file})
  es_test(${name} USES labs NEEDS tools.docker build.${preset} ENVIRONMENT EDGESWARM=${CMAKE_SOURCE_DIR}/build/${preset}/edgeswarm
          COMMAND ${pytest} tests/e2e/${file}.py ${ARGN})
endfunction()
