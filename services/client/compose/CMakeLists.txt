es_module(compose DEPS model json yaml schema console spec linux)
