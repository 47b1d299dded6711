es_module(yaml DEPS base json LIBS tp_yaml)
