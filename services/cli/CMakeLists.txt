add_subdirectory(dashboard)
es_module(cli DEPS base text_template model identity membership node json schema status http images registry config bundle linux board version LIBS tp_yaml tp_zstd es_embedded_dashboard)
