es_module(distribution DEPS core_distribution driver images registry linux_loop)
