es_module(linux_web DEPS base model linux_crypto linux_net linux_os LIBS tp_cares tp_mbedtls)
