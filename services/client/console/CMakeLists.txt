es_module(console DEPS model json schema status linux)
