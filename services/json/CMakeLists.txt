es_module(json DEPS base text_template model LIBS tp_json)
