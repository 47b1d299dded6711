es_module(log_format DEPS base model wire json http)
