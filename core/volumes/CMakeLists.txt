es_module(core_volumes DEPS placement state)
