es_module(membership DEPS base)
