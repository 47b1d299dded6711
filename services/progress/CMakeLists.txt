es_module(progress DEPS model json schema console client linux)
