add_library(es_embedded_download STATIC)
es_embed_file(es_embedded_download download ${CMAKE_CURRENT_SOURCE_DIR}/download.sh)
es_module(engine DEPS model json http version images config schema status console linux embedded_download)
