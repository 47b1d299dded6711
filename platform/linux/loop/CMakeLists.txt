es_module(linux_loop DEPS base linux_os LIBS tp_uv Threads::Threads)
