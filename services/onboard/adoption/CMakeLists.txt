es_module(adoption DEPS model json schema console engine compose stack linux)
