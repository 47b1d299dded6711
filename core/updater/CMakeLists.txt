es_module(updater DEPS base model membership)
