es_module(supply DEPS driver images registry linux_loop)
