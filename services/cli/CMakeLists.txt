es_module(cli DEPS identity membership model json http version images config schema status bundle console client spec progress compose stack backup bundling channel doctor dashboard linux board)
