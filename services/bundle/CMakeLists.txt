es_module(bundle DEPS base model wire json images linux version)
