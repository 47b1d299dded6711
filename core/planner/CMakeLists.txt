es_module(planner DEPS identity orchestrator scheduler)
