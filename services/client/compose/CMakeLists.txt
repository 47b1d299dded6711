es_module(compose DEPS model json schema console spec linux LIBS tp_yaml)
