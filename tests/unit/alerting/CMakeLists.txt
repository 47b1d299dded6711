es_unit_test(alerting LIBS es_alerting)
