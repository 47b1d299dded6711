es_unit_test(volumes LIBS es_core_volumes)
