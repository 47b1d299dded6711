set(ES_LAYER ${ES_API_LAYER})
es_module(container_api DEPS api images linux)
