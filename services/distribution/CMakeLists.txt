es_module(distribution DEPS driver images registry linux_loop)
