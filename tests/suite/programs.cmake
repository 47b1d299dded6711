# The tests of every build: unit tests, scenarios, and seeds of the simulator. They need neither root nor a network. Their fixtures
# exist only in the whole suite.
set(tier quick)
set(programs ${CMAKE_BINARY_DIR}/tests)

file(GLOB units CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/unit unit/*/CMakeLists.txt)
list(TRANSFORM units REPLACE "/.*" "")
foreach(unit ${units})
  es_test(unit.${unit} NEEDS build.units tools.docker COMMAND ${programs}/unit_${unit} --test-case-exclude=slow:*)
endforeach()
# It counts the passes that could follow all writes to the disk, and those of other tests would be too many.
set_tests_properties(unit.linux_mirrors PROPERTIES RUN_SERIAL TRUE)

# Each of these takes more than two seconds, and together they take twenty times as long as all others.
set(slow_scenarios
    commands/split_batch outages/leader_down_mid_job_change outages/leader_down_mid_restarts placement/full_nodes
    tasks/ended_tasks_outside_task_limit tasks/forgotten_task_outlives_the_daemon tasks/restart_attempts_above_the_count
    tasks/small_beside_a_failing_service updates/rollback_past_replica_limit updates/update_completes_beside_small_boards
    updates/update_twice_beside_a_dead_board)
list(TRANSFORM slow_scenarios REPLACE ".+" "tests/scenario/cluster/\\0.txt")
set(simulation USES background NEEDS build.simulator COMMAND)
foreach(grammar raft cluster)
  file(GLOB_RECURSE files CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR} scenario/${grammar}/*.txt)
  list(REMOVE_ITEM files ${slow_scenarios})
  es_test(scenario.${grammar} ${simulation} ${programs}/scenario ${grammar} ${files})
endforeach()

foreach(first 1 26 51 76)
  es_test(sim.seeds.${first} FIRST ${simulation} ${programs}/simulate --from ${first} --seeds 25)
endforeach()
es_test(sim.stacks ${simulation} ${programs}/simulate --stacks --seeds 25)
es_test(sim.placement ${simulation} ${programs}/simulate --placement --seeds 12)
es_test(sim.successions ${simulation} ${programs}/simulate --successions --seeds 20)
# A board that was succeeded returns while its successor is down.
es_test(sim.successions.return ${simulation} ${programs}/simulate --successions --seed 3509)
es_test(sim.channels ${simulation} ${programs}/simulate --channels --seeds 25)
es_test(sim.raft ${simulation} ${programs}/simulate --raft --seeds 2000)
