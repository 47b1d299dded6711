es_unit_test(registry LIBS es_registry)
