es_module(linux_volumes DEPS base model wire ports linux_crypto linux_dns linux_layers linux_loop linux_os linux_transport)
