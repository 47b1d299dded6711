set(ES_LAYER ${ES_API_LAYER})
es_module(api DEPS alerting json specs schema http log_format agent identity membership orchestrator planner scheduler ports images status bundle config)
