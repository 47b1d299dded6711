es_module(linux_crypto DEPS base model linux_os LIBS tp_mbedtls tp_openssl)
es_optimize_files(scrypt.cpp)
