es_module(config DEPS base model identity linux registry)
