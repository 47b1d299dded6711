# The rest of the quick tier, which uses only the preset dev, and the full tier, whose clusters run the product of this machine.

foreach(group docker e2e qemu engines guide lint)
  es_fixture(tools.${group} COMMAND ${dev} tools ${group})
  set_tests_properties(tools.${group} PROPERTIES RESOURCE_LOCK tools)
endforeach()

# The daemon comes first, so that real clusters, which mostly wait, run while the rest compiles.
list(TRANSFORM units PREPEND unit_ OUTPUT_VARIABLE unit_programs)
es_build(dev dev edgeswarm)
es_build(simulator dev simulate scenario linearizability)
es_build(units dev ${unit_programs})
set_tests_properties(build.simulator PROPERTIES DEPENDS build.dev)
set_tests_properties(build.units PROPERTIES DEPENDS build.simulator)

set(tier quick)
es_test(check.rules COMMAND ${python} tests/check/rules.py)
es_test(check.format USES background COMMAND ${dev} format --check)
es_test(check.headers USES background COMMAND ${python} tests/check/headers.py ${CMAKE_BINARY_DIR})
es_test(check.changed_files USES background COMMAND ${python} tests/check/changed_files.py ${CMAKE_BINARY_DIR})
es_test(check.unreached USES background NEEDS build.dev COMMAND ${python} tests/check/unreached.py ${CMAKE_BINARY_DIR})
es_test(check.stability USES background NEEDS build.dev COMMAND ${python} tests/check/stability.py ${CMAKE_BINARY_DIR}/edgeswarm)
es_test(check.scripts USES background COMMAND ${pytest} tests/check)

# The files that find most in the least time, and pass on a busy machine.
set(quick_e2e operate.readme cluster.forming clients.docker_cli network.service_discovery storage.volumes tasks.containers
              tasks.runtimes tasks.services images.byte_counts)
foreach(file ${quick_e2e})
  es_e2e_test(e2e.${file} ${file} dev)
endforeach()
es_e2e_test(e2e.clients.oldest_docker_cli clients.docker_cli dev --docker-client=oldest)
file(GLOB commits CONFIGURE_DEPENDS data/site-*)
list(TRANSFORM commits REPLACE ".*/site-" "")
foreach(commit ${commits})
  es_e2e_test(e2e.storage.frozen_site.${commit} storage.frozen_site dev FIRST ENVIRONMENT ES_FROZEN_SITE=${commit})
endforeach()

set(tier lint)
es_test(lint.new_code USES builds COMMAND ${python} tests/check/new_code.py ${CMAKE_BINARY_DIR})
es_test(lint.can_fail COMMAND ${pytest} tests/toolchain/test_new_code.py)

set(tier full)
set(product ${CMAKE_HOST_SYSTEM_PROCESSOR})
es_test(toolchain.guide_site NEEDS tools.guide COMMAND ${pytest} tests/toolchain/test_guide_site.py)
foreach(unit cli daemon distribution gossip growth linux_dataplane linux_layers linux_mirrors linux_store node state) # check.scripts fails if another has such cases
  es_test(unit.${unit}.slow FIRST USES background NEEDS build.units
          COMMAND ${programs}/unit_${unit} --test-case=slow:* --source-file-exclude=*/stalled_disk_test.cpp)
endforeach()
set_tests_properties(unit.linux_mirrors.slow PROPERTIES RUN_SERIAL TRUE) # as unit.linux_mirrors
# A lab that starts meanwhile would copy the loop mounts of these cases, and keep them busy.
es_test(unit.linux_mirrors.stalled_disk ALONE NEEDS build.units
        COMMAND ${programs}/unit_linux_mirrors --test-case=slow:* --source-file=*/stalled_disk_test.cpp)
es_test(scenario.cluster.slow FIRST ${simulation} ${programs}/scenario cluster ${slow_scenarios})
es_test(sim.random.cluster ${simulation} ${dev} sim --random --seeds 100 --jobs 1)
es_test(sim.random.stacks ${simulation} ${dev} sim --random --stacks --seeds 100 --jobs 1)
es_test(sim.random.placement ${simulation} ${dev} sim --random --placement --seeds 40 --jobs 1)
es_test(sim.random.channels ${simulation} ${dev} sim --random --channels --seeds 100 --jobs 1)
es_test(sim.random.successions ${simulation} ${dev} sim --random --successions --seeds 100 --jobs 1)
es_test(sim.random.raft ${simulation} ${dev} sim --random --raft --seeds 20000)
es_test(sim.nodes ${simulation} ${programs}/simulate --nodes 300)
es_test(mutants.apply COMMAND ${dev} mutants --apply-only)

foreach(file outages.postgresql outages.whole_site outages.failover outages.router operate.alerts board.system_update_cuts
    board.lost_channel storage.dying_owner storage.rotten_owner storage.dying_mirror storage.sound_cards lifecycle.backup_series
    operate.tutorial storage.changing_disks)
  set(options_of_${file} FIRST TIMEOUT 1800)
endforeach()
list(APPEND options_of_outages.postgresql ENVIRONMENT ES_OUTAGE_EVENTS=4) # each kind once; the release tier has the long series
set(options_of_cluster.chaos NEEDS build.simulator)
# The kernel counts a page again after each flush of the file system, which other labs cause.
set(options_of_storage.write_cost ALONE)
file(GLOB files CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/e2e e2e/*/test_*.py)
list(TRANSFORM files REPLACE "/test_(.*)\\.py" ".\\1")
list(REMOVE_ITEM files storage.frozen_site board.released_commits operate.acceptance_runs) # The last is in the release tier.
foreach(file ${files})
  # The product is static, so a test that replaces functions of the C library needs the preset dev.
  string(REPLACE . /test_ path ${file})
  file(STRINGS e2e/${path}.py preloads REGEX "LD_PRELOAD|lib\.wrong_clock|lib\.faulty_disk")
  if(preloads)
    es_e2e_test(e2e.${file} ${file} dev NEEDS tools.e2e ${options_of_${file}})
  elseif(file IN_LIST quick_e2e)
    es_e2e_test(e2e.${file}.product ${file} ${product})
  else()
    es_e2e_test(e2e.${file} ${file} ${product} NEEDS tools.e2e ${options_of_${file}})
  endif()
endforeach()
es_fixture(build.previous USES builds COMMAND tests/tools/build_previous.sh)
set_tests_properties(build.previous PROPERTIES DEPENDS build.${product}) # Most clusters need only the product, and run meanwhile.
foreach(commit ${commits})
  set(options NEEDS build.previous ENVIRONMENT ES_PREVIOUS=${commit})
  if(commit MATCHES "0b7c5728|d29bef3e") # That file tests the rise to the present feature level.
    es_e2e_test(e2e.board.released_commits.${commit} board.released_commits ${product} FIRST TIMEOUT 1800 ${options})
  endif()
  es_e2e_test(e2e.board.upgrade.from_${commit} board.upgrade ${product} -k under_traffic ${options})
endforeach()
