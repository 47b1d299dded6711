es_module(logs DEPS base model wire json http)
