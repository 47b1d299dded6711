es_module(base LIBS tp_fmt)
