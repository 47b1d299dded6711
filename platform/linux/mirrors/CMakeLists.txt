es_module(linux_mirrors DEPS base model wire ports linux_crypto linux_layers linux_loop linux_os linux_volumes LIBS tp_zstd_compress)
