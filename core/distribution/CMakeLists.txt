es_module(core_distribution DEPS base model wire state)
