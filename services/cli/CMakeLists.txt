es_module(cli DEPS base model identity json http images registry linux board version LIBS tp_yaml)
