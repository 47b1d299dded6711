es_unit_test(config LIBS es_config)
