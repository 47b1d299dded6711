es_unit_test(planner LIBS es_planner)
