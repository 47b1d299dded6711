# These tests replace operator new.
es_unit_test(wire ALONE LIBS es_wire)
