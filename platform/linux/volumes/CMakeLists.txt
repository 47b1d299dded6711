es_module(linux_volumes DEPS base model wire ports linux_images linux_loop linux_os linux_web)
