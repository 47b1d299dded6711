# These tests replace operator new.
es_unit_test(growth ALONE LIBS es_agent es_api es_images es_orchestrator es_scheduler)
