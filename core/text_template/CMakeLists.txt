es_module(text_template DEPS base)
