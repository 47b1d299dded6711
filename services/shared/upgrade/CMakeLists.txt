es_module(upgrade DEPS base model updater wire json images bundle config linux version)
