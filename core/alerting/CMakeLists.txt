es_module(alerting DEPS base model wire state)
