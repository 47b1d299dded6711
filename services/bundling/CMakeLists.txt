es_module(bundling DEPS json images schema bundle console client progress compose stack linux board)
