es_module(linux_dns DEPS base model wire dns linux_crypto linux_loop linux_transport linux_os LIBS tp_uv)
