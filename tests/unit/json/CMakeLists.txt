es_unit_test(json ALONE LIBS es_json)
