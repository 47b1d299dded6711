es_module(schema DEPS json specs wire)
