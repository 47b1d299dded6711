es_module(spec DEPS model json images console linux)
