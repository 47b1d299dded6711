es_module(linux_dataplane DEPS base model wire linux_crypto linux_dns linux_loop linux_os)
