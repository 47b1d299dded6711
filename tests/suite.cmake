# All tests, for CTest. The presets `dev` and `test` register them, also those that use other presets. `./dev test` runs them.
#
# A name begins with its part: unit.raft, e2e.network.ipv6. The label `quick` marks the tests of `./dev test`; all others
# have the label `full`. What a test needs (a build, downloaded programs) is a fixture.

# Real clusters mostly wait, so more of them run than there are processors. A build starts a compiler for each processor.
cmake_host_system_information(RESULT cpus QUERY NUMBER_OF_LOGICAL_CORES)
math(EXPR labs "${cpus} + 1")
math(EXPR emulators "(${cpus} + 1) / 2")
set(builds 2)
foreach(resource cpus labs emulators builds)
  list(APPEND slots "\"${resource}\": [{\"id\": \"0\", \"slots\": ${${resource}}}]")
endforeach()
list(JOIN slots ", " slots)
file(WRITE ${CMAKE_BINARY_DIR}/resources.json "{\"version\": {\"major\": 1, \"minor\": 0}, \"local\": [{${slots}}]}\n")

set(dev ${CMAKE_SOURCE_DIR}/dev)
cmake_path(GET CMAKE_BINARY_DIR FILENAME native) # this preset
set(python /usr/bin/python3 -B) # Debian's, for which ./dev setup has installed the modules
set(pytest ${python} -m pytest -v -rA --color=no --show-capture=all -o faulthandler_timeout=900)
# For what only computes: it must not delay the tests that have deadlines.
set(background nice -n 19)

# es_test(NAME [QUICK] [FIRST] [USES resource] [TIMEOUT seconds] [NEEDS fixture...] [ENVIRONMENT NAME=VALUE...] COMMAND word...)
# FIRST: a long test, which should start early. The resource is one of `cpus` (default), `labs`, `emulators` and `builds`.
function(es_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "QUICK;FIRST" "USES;TIMEOUT" "NEEDS;ENVIRONMENT;COMMAND")
  string(REGEX MATCH "^[a-z0-9]+" part ${name})
  set(wrapper ${CMAKE_SOURCE_DIR}/tests/tools/resumable.sh ${name})
  if(part MATCHES "^(build|tools)$") # what a fixture has made may be gone, so it always runs
    set(wrapper)
  endif()
  add_test(NAME ${name} COMMAND ${wrapper} ${arg_COMMAND} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set(tier full)
  if(arg_QUICK)
    set(tier quick)
  endif()
  if(NOT arg_USES)
    set(arg_USES cpus)
  endif()
  if(NOT arg_TIMEOUT AND arg_COMMAND MATCHES "^nice;") # it gets hardly any processor time while builds and clusters run
    set(arg_TIMEOUT 7200)
  elseif(NOT arg_TIMEOUT)
    set(arg_TIMEOUT 900)
  endif()
  set_tests_properties(${name} PROPERTIES
    LABELS "${tier};${part}" TIMEOUT ${arg_TIMEOUT} RESOURCE_GROUPS ${arg_USES}:1
    FIXTURES_REQUIRED "${arg_NEEDS}" ENVIRONMENT "ES_PRESET=${native};${arg_ENVIRONMENT}")
  if(arg_FIRST)
    set_tests_properties(${name} PROPERTIES COST 1000)
  endif()
endfunction()

# es_fixture(NAME ...): a step that runs before the tests that need it, and is not counted. Arguments as for es_test.
function(es_fixture name)
  es_test(${name} TIMEOUT 7200 ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS fixture FIXTURES_SETUP ${name} COST 2000)
endfunction()

# es_build(NAME PRESET [TARGET]... [NEEDS fixture...])
function(es_build name preset)
  es_fixture(build.${name} USES builds COMMAND nice -n 10 ${dev} build ${preset} ${ARGN})
  set_tests_properties(build.${name} PROPERTIES RESOURCE_LOCK build-${preset})
endfunction()

# --- what tests need

foreach(group docker e2e qemu lint)
  es_fixture(tools.${group} COMMAND ${dev} tools ${group})
  set_tests_properties(tools.${group} PROPERTIES RESOURCE_LOCK tools)
endforeach()

file(GLOB units CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/unit unit/*/CMakeLists.txt)
list(TRANSFORM units REPLACE "/.*" "")
set(threaded_units) # the core has no threads
foreach(unit ${units})
  if(IS_DIRECTORY ${CMAKE_SOURCE_DIR}/services/${unit} OR
     (NOT IS_DIRECTORY ${CMAKE_SOURCE_DIR}/core/${unit} AND NOT unit MATCHES "^(sim|linearizability|growth)$"))
    list(APPEND threaded_units ${unit})
  endif()
endforeach()
list(TRANSFORM units PREPEND unit_ OUTPUT_VARIABLE unit_programs)
list(TRANSFORM threaded_units PREPEND unit_ OUTPUT_VARIABLE threaded_programs)

es_build(daemon ${native} edgeswarm linearizability)
es_build(simulator ${native} simulate scenario)
es_build(units ${native} ${unit_programs} NEEDS build.simulator)
foreach(preset x86_64 aarch64 armv7)
  es_build(${preset} ${preset} edgeswarm crun)
endforeach()
foreach(client linux-amd64 linux-arm64 macos-amd64 macos-arm64)
  es_build(client-${client} client-${client})
endforeach()
es_build(asan asan edgeswarm ${unit_programs})
es_build(tsan tsan edgeswarm ${threaded_programs})
es_build(smoke smoke fuzz_targets)

# --- checks

es_test(check.rules QUICK COMMAND ${python} tests/check/rules.py)
es_test(check.format QUICK COMMAND ${background} ${dev} format --check)
es_test(check.headers QUICK COMMAND ${background} ${python} tests/check/headers.py build/${native})
es_test(check.unreached QUICK NEEDS build.daemon COMMAND ${background} ${python} tests/check/unreached.py build/${native})
es_test(check.scripts QUICK COMMAND ${background} ${pytest} tests/check)
es_test(tidy.all USES builds COMMAND ${background} ${dev} build clang)

# --- unit tests, scenarios and the simulator

set(programs ${CMAKE_BINARY_DIR}/tests)
foreach(unit ${units})
  es_test(unit.${unit} QUICK NEEDS build.units tools.docker COMMAND ${programs}/unit_${unit} --test-case-exclude=slow:*)
endforeach()
foreach(unit daemon distribution gossip growth linux_mirrors linux_store node state) # check.scripts fails if another one has such cases
  es_test(unit.${unit}.slow FIRST TIMEOUT 1800 NEEDS build.units COMMAND ${programs}/unit_${unit} --test-case=slow:*)
endforeach()

# Each of these takes more than two seconds, and together they take twenty times as long as all others.
set(slow_scenarios
    ended_tasks_outside_task_limit forgotten_task_outlives_the_daemon full_nodes leader_down_mid_job_change leader_down_mid_restarts
    restart_attempts_above_the_count rollback_past_replica_limit small_beside_a_failing_service split_batch
    update_completes_beside_small_boards update_twice_beside_a_dead_board)
list(TRANSFORM slow_scenarios REPLACE ".+" "tests/scenario/cluster/\\0.txt")
set(scenario NEEDS build.simulator COMMAND ${background} ${programs}/scenario)
foreach(grammar raft cluster)
  file(GLOB files CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR} scenario/${grammar}/*.txt)
  list(REMOVE_ITEM files ${slow_scenarios})
  es_test(scenario.${grammar} QUICK ${scenario} ${grammar} ${files})
endforeach()
es_test(scenario.cluster.slow FIRST ${scenario} cluster ${slow_scenarios})

set(simulate NEEDS build.simulator COMMAND ${background})
foreach(first 1 26 51 76)
  es_test(sim.seeds.${first} QUICK FIRST ${simulate} ${programs}/simulate --from ${first} --seeds 25)
endforeach()
es_test(sim.raft QUICK ${simulate} ${programs}/simulate --raft --seeds 2000)
es_test(sim.random.cluster ${simulate} ${dev} sim --random --seeds 100 --jobs 1)
es_test(sim.random.raft ${simulate} ${dev} sim --random --raft --seeds 20000)
es_test(sim.nodes ${simulate} ${programs}/simulate --nodes 300)

es_test(mutants.apply COMMAND ${dev} mutants --apply-only)
# One for each kind of test, and for each of the parts whose bugs lose data. `./dev mutants` runs all.
es_test(mutants.five FIRST NEEDS build.units COMMAND ${background} ${dev} mutants
        commit_by_counting_old_terms vote_before_sync snapshot_misses_tasks scheduler_overcommits_a_byte write_reply_before_apply)
es_test(fuzz.smoke TIMEOUT 1800 NEEDS build.smoke COMMAND ${dev} fuzz --smoke)

# --- real daemons

# The files that find most in the least time, and pass on a busy machine.
set(quick_e2e cluster.forming clients.docker_cli network.service_discovery storage.volumes tasks.containers tasks.runtimes
              tasks.services images.byte_counts)
# One file of each subject, and all that reach networks, registries, volumes and exec.
set(sanitized_e2e board.bundles clients.docker_cli cluster.failures images.distribution images.registries
                  network.service_discovery storage.volumes tasks.containers)

# es_e2e_test(NAME SUBJECT.FILE PRESET ...): tests/e2e/SUBJECT/test_FILE.py with the daemon of PRESET. More arguments go to pytest,
# or to es_test if they begin with one of its keywords.
function(es_e2e_test name file preset)
  string(REPLACE . /test_ file ${file})
  es_test(${name} USES labs NEEDS tools.docker ENVIRONMENT EDGESWARM=${CMAKE_SOURCE_DIR}/build/${preset}/edgeswarm
          COMMAND ${pytest} tests/e2e/${file}.py ${ARGN})
endfunction()

file(GLOB files CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/e2e e2e/*/test_*.py)
list(TRANSFORM files REPLACE "/test_(.*)\\.py" ".\\1")
foreach(file ${files})
  if(file IN_LIST quick_e2e)
    es_e2e_test(e2e.${file} ${file} ${native} QUICK NEEDS build.daemon)
  elseif(file STREQUAL "outages.postgresql") # 20 outages of up to a minute, each followed by up to two minutes until tasks move back
    es_e2e_test(e2e.${file} ${file} ${native} -o faulthandler_timeout=4500 FIRST TIMEOUT 4800 NEEDS build.daemon tools.e2e)
  elseif(file STREQUAL "operate.laptop" AND CMAKE_HOST_SYSTEM_PROCESSOR STREQUAL x86_64)
    es_e2e_test(e2e.${file} ${file} ${native} NEEDS build.daemon build.client-linux-amd64 tools.e2e
                ENVIRONMENT ES_CLIENT=${CMAKE_SOURCE_DIR}/build/client-linux-amd64/edgeswarm)
  elseif(file MATCHES "^(outages.whole_site|outages.failover|operate.alerts|board.system_update_cuts)$")
    es_e2e_test(e2e.${file} ${file} ${native} FIRST TIMEOUT 1800 NEEDS build.daemon tools.e2e)
  else()
    es_e2e_test(e2e.${file} ${file} ${native} NEEDS build.daemon tools.e2e)
  endif()
endforeach()
es_e2e_test(e2e.clients.oldest_docker_cli clients.docker_cli ${native} --docker-client=oldest QUICK NEEDS build.daemon)
es_fixture(build.previous USES builds COMMAND nice -n 10 tests/tools/build_previous.sh)
es_e2e_test(e2e.board.upgrade_from_previous board.upgrade ${native} -k under_traffic NEEDS build.daemon build.previous
            ENVIRONMENT ES_PREVIOUS=${CMAKE_SOURCE_DIR}/build/previous/edgeswarm)
foreach(file tasks.containers tasks.runtimes) # with the crun that is shipped
  es_e2e_test(products.e2e.${file} ${file} x86_64 NEEDS build.x86_64)
endforeach()

es_test(costs.all FIRST USES labs TIMEOUT 1800 NEEDS build.x86_64 build.daemon build.simulator tools.e2e
        ENVIRONMENT EDGESWARM=${CMAKE_SOURCE_DIR}/build/x86_64/edgeswarm COMMAND ${pytest} tests/bench/test_costs.py)

# --- sanitizers

set(asan_units ${units})
set(tsan_units ${threaded_units})
foreach(preset asan tsan)
  # die_after_fork: the tests of adoption fork a daemon, which starts threads.
  set(options NEEDS build.${preset} tools.docker TIMEOUT 2400
              ENVIRONMENT TSAN_OPTIONS=suppressions=${CMAKE_SOURCE_DIR}/toolchains/tsan.supp:die_after_fork=0 ES_TIMEOUT_SCALE=3)
  foreach(unit ${${preset}_units})
    es_test(${preset}.unit.${unit} ${options} COMMAND ${CMAKE_SOURCE_DIR}/build/${preset}/tests/unit_${unit} --test-case-exclude=slow:*)
  endforeach()
  foreach(file ${sanitized_e2e})
    es_e2e_test(${preset}.e2e.${file} ${file} ${preset} ${options} NEEDS tools.e2e)
  endforeach()
endforeach()

# --- the products, and what makes them

es_test(products.aarch64 QUICK NEEDS build.aarch64 COMMAND ${pytest} tests/toolchain/test_products.py -k aarch64)
foreach(preset x86_64 armv7)
  es_test(products.${preset} NEEDS build.${preset} COMMAND ${pytest} tests/toolchain/test_products.py -k ${preset})
endforeach()
# It builds, with the priority of a build: the virtual boards wait for its lock on the build directory.
es_test(products.portability NEEDS build.aarch64 build.armv7 build.simulator
        COMMAND nice -n 10 ${pytest} tests/toolchain/test_portability.py)

es_test(toolchain.client NEEDS build.client-linux-amd64
        COMMAND tests/toolchain/client_smoke.sh ${CMAKE_SOURCE_DIR}/build/client-linux-amd64/edgeswarm)
es_test(toolchain.setup COMMAND ${pytest} tests/toolchain/test_setup.py)
es_test(toolchain.audit COMMAND ${pytest} tests/toolchain/test_audit.py)
es_test(toolchain.version COMMAND ${pytest} tests/toolchain/test_version.py)
es_test(toolchain.clangd NEEDS tools.lint COMMAND ${pytest} tests/toolchain/test_clangd.py)
es_test(toolchain.workflow NEEDS tools.lint COMMAND ${pytest} tests/toolchain/test_workflow.py)
es_test(toolchain.release USES builds NEEDS build.x86_64 build.aarch64 build.armv7 tools.qemu
        build.client-linux-amd64 build.client-linux-arm64 build.client-macos-amd64 build.client-macos-arm64
        COMMAND ${background} ${pytest} tests/toolchain/test_release.py)

# Each preset groups the files in another way, and so hides other missing includes. tidy.all builds the preset clang.
# With empty caches, on two processors that other builds use too, `separate` needs more than two hours.
foreach(preset dev test separate asan tsan cov fuzz smoke x86_64 aarch64 armv7 client-macos-amd64 client-macos-arm64)
  es_test(presets.${preset} USES builds TIMEOUT 21600 COMMAND ${background} ${dev} build ${preset})
  set_tests_properties(presets.${preset} PROPERTIES RESOURCE_LOCK build-${preset})
endforeach()

# Each runs `./dev test` itself, and so has the machine for itself.
foreach(release bookworm trixie)
  es_test(bare.${release} TIMEOUT 5400 COMMAND ${CMAKE_SOURCE_DIR}/tests/bare/run ${release})
  set_tests_properties(bare.${release} PROPERTIES RUN_SERIAL ON)
endforeach()

# --- virtual boards

set(qemu FIRST USES emulators TIMEOUT 4800 NEEDS tools.qemu build.aarch64)
es_test(qemu.smoke.aarch64 QUICK ${qemu} COMMAND ${dev} qemu smoke aarch64)
es_test(qemu.smoke.armv7 ${qemu} build.armv7 COMMAND ${dev} qemu smoke armv7)
foreach(name units power_cuts cluster)
  es_test(qemu.${name} ${qemu} build.armv7 COMMAND ${dev} qemu ${name})
endforeach()
es_test(qemu.cross_build ${qemu} build.armv7 build.x86_64 tools.e2e COMMAND ${dev} qemu cross_build)
foreach(name pi site)
  es_test(qemu.${name} ${qemu} build.x86_64 COMMAND ${dev} qemu ${name})
endforeach()
foreach(name network tasks package devices usb_disks lost_disk memory time slots)
  es_test(qemu.${name} ${qemu} COMMAND ${dev} qemu ${name})
endforeach()
