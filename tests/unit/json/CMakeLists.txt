es_unit_test(json LIBS es_json)
