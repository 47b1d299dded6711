es_module(images DEPS base model wire ports json linux_layers linux_loop)
