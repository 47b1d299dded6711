es_module(compose DEPS model json yaml specs console spec linux)
