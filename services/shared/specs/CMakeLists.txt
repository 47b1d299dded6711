es_module(specs DEPS json model)
