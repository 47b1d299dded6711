es_module(status DEPS json http schema registry linux)
