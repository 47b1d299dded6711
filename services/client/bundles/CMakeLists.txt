es_module(bundles DEPS json images schema bundle upgrade version console engine progress compose stack linux board)
