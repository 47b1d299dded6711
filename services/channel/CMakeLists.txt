es_module(channel DEPS json registry config schema bundle console client progress bundling linux)
