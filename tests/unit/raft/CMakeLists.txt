es_unit_test(raft LIBS es_raft_sim es_raft_scenario)
