add_subdirectory(page)
es_module(dashboard DEPS identity model json http schema status console engine linux LIBS tp_zstd es_embedded_dashboard)
