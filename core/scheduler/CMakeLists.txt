es_module(scheduler DEPS state placement)
