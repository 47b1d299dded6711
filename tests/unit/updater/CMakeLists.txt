es_unit_test(updater LIBS es_updater)
