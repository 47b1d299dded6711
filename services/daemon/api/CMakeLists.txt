set(ES_LAYER ${ES_API_LAYER})
es_module(api DEPS alerting json schema http log_format agent identity membership orchestrator scheduler ports images status bundle config)
