es_module(stack DEPS model json images config schema console engine spec progress compose linux)
