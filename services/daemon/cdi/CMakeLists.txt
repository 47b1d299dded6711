es_module(cdi DEPS base model json yaml linux_os linux_runtime)
