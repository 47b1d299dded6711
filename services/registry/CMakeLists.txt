es_module(registry DEPS http images linux_tls_client)
