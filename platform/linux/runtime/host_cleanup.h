#pragma once
// Removes what a daemon leaves in the kernel for its successor, when there will be none.

#include <string>

#include "core/base/result.h"
#include "platform/linux/runtime/runtime_options.h"

namespace es::runtime {

// A daemon locks this file in its run directory and in its data directory.
constexpr const char* kDaemonLockFile = "/daemon.lock";

// Stops the containers, removes their mounts, cgroups, network devices and firewall rules, and
// restores IP forwarding. Deletes nothing in `data_directory`. Uses `options.run_directory` and
// `options.cgroup_parent`; does nothing if no daemon has used that directory. Errors: kConflict
// while a daemon runs, those of stop_containers(), kIo.
Status clean_up_host(const RuntimeOptions& options, const std::string& data_directory);

}  // namespace es::runtime
