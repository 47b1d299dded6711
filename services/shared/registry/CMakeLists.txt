es_module(registry DEPS http images linux_http_client)
