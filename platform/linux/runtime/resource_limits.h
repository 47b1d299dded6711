#pragma once
// The resource limits (getrlimit(2)) of a container whose service sets none. A limit that is not in
// the bundle would be inherited, and would depend on how the daemon was started.

#include <cstdint>
#include <vector>

#include "core/ports/runtime.h"

namespace es::runtime {

// Returns one entry for each resource. `max_threads`: kernel.threads-max. Unless `may_raise`, no
// limit exceeds the hard limit of this process, because the OCI runtime could not set it.
std::vector<Ulimit> default_ulimits(int64_t max_threads, bool may_raise);

}  // namespace es::runtime
