#pragma once
// Protects the daemon's own memory. The daemon keeps the reservations of all tasks, so it must be
// killed last.

#include <cstdint>
#include <string>
#include <vector>

#include "platform/linux/cgroup/host.h"

namespace es::cgroup {

// Below the default score of tasks, 0, but above -1000, which would exempt the daemon from the OOM
// killer.
constexpr int kDaemonOomScoreAdj = -900;

// Guarantees `memory_bytes` to this process's cgroup (v2) and lowers the OOM score of this process;
// shims inherit the score. Returns a warning for each step that was not allowed. The daemon can
// run without them.
// Tests give the directory of another process as `proc_self`.
std::vector<std::string> protect_daemon(const Host& host, int64_t memory_bytes,
                                        const std::string& proc_self = "/proc/self");

}  // namespace es::cgroup
