es_module(cdi DEPS base model json linux_os linux_runtime LIBS tp_yaml)
