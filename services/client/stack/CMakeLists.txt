es_module(stack DEPS model json images config specs schema console engine spec progress compose linux)
