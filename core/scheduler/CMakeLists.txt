es_module(scheduler DEPS state placement core_volumes)
