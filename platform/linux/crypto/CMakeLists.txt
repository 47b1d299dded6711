es_module(linux_crypto DEPS base model linux_os LIBS tp_mbedtls tp_openssl)
