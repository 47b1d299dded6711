es_module(placement DEPS state)
