es_module(progress DEPS model json schema console engine linux)
