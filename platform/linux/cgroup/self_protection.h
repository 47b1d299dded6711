#pragma once
// Protects the daemon's own memory and its control loop. The daemon keeps the reservations of all
// tasks, so it must be killed last.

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

// Puts the calling thread before the other threads and processes of the daemon's cgroup, and also before
// those that it starts later. Does nothing if that would put it before the tasks, too, as without the
// controller cpu of v2, or without CAP_SYS_NICE.
void prefer_this_thread(const Host& host);

}  // namespace es::cgroup
