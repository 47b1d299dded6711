es_module(container_api DEPS api images linux)
