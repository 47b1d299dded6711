es_unit_test(cdi LIBS es_cdi)
