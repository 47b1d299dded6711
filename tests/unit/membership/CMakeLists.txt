es_unit_test(membership LIBS es_membership)
