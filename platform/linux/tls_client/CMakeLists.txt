es_module(linux_tls_client DEPS base model linux_crypto linux_transport linux_os LIBS tp_cares tp_mbedtls)
