es_module(api DEPS json http logs agent identity orchestrator scheduler ports images)
