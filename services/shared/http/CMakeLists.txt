es_module(http DEPS base model linux_loop linux_os linux_transport LIBS tp_llhttp)
