#pragma once
// The file system for a container's /etc/hostname, /etc/hosts and /etc/resolv.conf. The container
// can write to these files. In the run directory itself, it could fill that for the whole node. So
// they are in a small tmpfs of their own, whose pages count as memory of the task that writes them.

#include <string>

#include "core/base/result.h"

namespace es::runtime {

// Mounts it at <task_directory>/etc. Errors: kIo.
Status mount_etc(const std::string& task_directory);

// A container that has started keeps its files. Does nothing if nothing is mounted.
void unmount_etc(const std::string& task_directory);

}  // namespace es::runtime
