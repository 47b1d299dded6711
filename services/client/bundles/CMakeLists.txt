es_module(bundles DEPS json images schema bundle upgrade console engine progress compose stack linux board)
