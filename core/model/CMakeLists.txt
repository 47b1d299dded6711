es_module(model DEPS base text_template)
