es_module(linux_runtime DEPS base model wire ports linux_cgroup linux_layers linux_loop linux_dataplane linux_os linux_volumes)
