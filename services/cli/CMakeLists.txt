es_module(cli DEPS base model json http images registry linux_os LIBS tp_yaml)
