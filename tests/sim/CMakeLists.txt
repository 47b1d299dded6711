# The simulators run for minutes, and would take ten times as long without optimisation. So in a Debug build, they have a copy of
# the core, for which a daemon need not wait.
es_layer(simulator OPTIMIZED)
if(CMAKE_BUILD_TYPE STREQUAL Debug AND ES_LAYER)
  es_module(simulated_core LIBS tp_fmt ONLY ${CMAKE_SOURCE_DIR}/core/*.cpp)
  target_compile_options(layer_simulator PRIVATE -fno-exceptions) # less code to optimise
  # The linker keeps the first copy of each template, which must be an optimised one.
  target_link_options(layer_simulator INTERFACE LINKER:--whole-archive,$<TARGET_FILE:layer_simulator>,--no-whole-archive)
else()
  add_library(es_simulated_core INTERFACE)
  target_link_libraries(es_simulated_core INTERFACE es_core_distribution es_driver es_membership es_planner es_updater)
endif()

# Scenarios and unit tests use both simulators, too.
es_module(raft_sim DEPS simulated_core ONLY raft_*.cpp)
es_module(cluster_sim DEPS simulated_core linearizability EXCEPT raft_*.cpp main.cpp)
es_program(simulate tests es_cluster_sim es_raft_sim)
