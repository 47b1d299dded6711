es_module(linux_http_client DEPS base model linux_crypto linux_layers linux_os LIBS tp_curl)
