es_module(bundles DEPS json registry config images schema bundle upgrade version console engine progress compose stack linux board)
