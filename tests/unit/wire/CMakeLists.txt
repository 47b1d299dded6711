es_unit_test(wire LIBS es_wire)
