es_module(upgrade DEPS base model wire json images bundle config linux version)
