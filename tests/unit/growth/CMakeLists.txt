es_unit_test(growth LIBS es_agent es_api es_images es_orchestrator es_scheduler)
