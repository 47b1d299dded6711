es_module(linux_layers DEPS base model wire ports linux_crypto linux_os LIBS tp_archive tp_zlib tp_zstd_compress Threads::Threads)
