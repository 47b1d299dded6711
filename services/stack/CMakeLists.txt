es_module(stack DEPS model json images config schema console client spec progress compose linux)
