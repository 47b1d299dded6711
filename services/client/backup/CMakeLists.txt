es_module(backup DEPS model node state json version images config schema console engine progress linux LIBS tp_zstd_compress)
