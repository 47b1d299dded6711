es_module(channel DEPS json registry config schema bundle upgrade console engine progress bundles fleet linux)
