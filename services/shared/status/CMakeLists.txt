es_module(status DEPS json http schema linux)
