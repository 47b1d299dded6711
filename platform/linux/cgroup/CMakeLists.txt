es_module(linux_cgroup DEPS base wire linux_os)
