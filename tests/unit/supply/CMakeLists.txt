es_unit_test(supply LIBS es_supply)
