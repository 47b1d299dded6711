es_module(orchestrator DEPS allocator placement state)
