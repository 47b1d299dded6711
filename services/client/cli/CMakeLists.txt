add_library(es_embedded_first_boot STATIC)
es_embed_file(es_embedded_first_boot first_boot ${CMAKE_CURRENT_SOURCE_DIR}/site/first_boot.sh)
es_module(cli DEPS identity membership model json http version images config schema status bundle upgrade console engine spec progress compose stack backup bundles fleet doctor dashboard linux board embedded_first_boot)
