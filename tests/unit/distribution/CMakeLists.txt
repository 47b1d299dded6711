es_unit_test(distribution LIBS es_distribution)
