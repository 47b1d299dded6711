es_module(api DEPS json schema http logs agent identity membership orchestrator scheduler ports images)
