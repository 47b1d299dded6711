es_module(client DEPS model json http images config schema status console linux)
