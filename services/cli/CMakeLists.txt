es_module(cli DEPS base model identity json http images registry config linux board version LIBS tp_yaml)
