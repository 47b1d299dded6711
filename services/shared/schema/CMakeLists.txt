es_module(schema DEPS json wire)
