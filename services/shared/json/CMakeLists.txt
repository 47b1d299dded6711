es_layer(json OPTIMIZED) # otherwise, the largest request would block the loop for longer than an election timeout
es_module(json DEPS base text_template model LIBS tp_json)
