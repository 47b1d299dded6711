es_module(bundle DEPS base model json linux)
