es_module(local DEPS api images linux)
