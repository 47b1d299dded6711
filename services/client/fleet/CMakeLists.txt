es_module(fleet DEPS json config schema bundle console engine bundles linux)
