# Scenarios and unit tests use both simulators, too.
es_module(raft_sim DEPS raft ONLY raft_*.cpp)
es_module(cluster_sim DEPS core_distribution driver membership linearizability EXCEPT raft_*.cpp main.cpp)
es_program(simulate tests es_cluster_sim es_raft_sim)
