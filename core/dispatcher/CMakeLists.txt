es_module(dispatcher DEPS placement state)
