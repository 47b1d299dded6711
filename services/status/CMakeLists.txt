es_module(status DEPS schema linux)
