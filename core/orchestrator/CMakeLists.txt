es_module(orchestrator DEPS allocator core_volumes placement state)
