es_module(linux_transport DEPS base model wire linux_crypto linux_loop linux_os LIBS tp_uv tp_mbedtls)
