#pragma once
// Stops the containers in a run directory without a daemon, from the records of their tasks.

#include <cstddef>

#include "core/base/result.h"
#include "core/base/time.h"
#include "platform/linux/runtime/runtime_options.h"

namespace es::runtime {

// Returns the longest stop grace period of the containers that have not ended; 0 if there is none.
// Uses only `options.run_directory`.
Duration longest_grace_period(const RuntimeOptions& options);

// Sends all containers their stop signals at once, and each SIGKILL after its grace period. Kills
// those that have lost their shim. Blocks until all have ended, and at most 10 s longer than the
// longest grace period. Returns how many it has stopped. Uses `options.run_directory` and
// `options.cgroup_parent`. Errors, after all others have been stopped: kNotFound if a shim is not
// in this PID namespace, kTimeout if the kernel cannot end a container.
Result<size_t> stop_containers(const RuntimeOptions& options);

}  // namespace es::runtime
