es_module(api DEPS json http logs agent identity membership orchestrator scheduler ports images)
