#pragma once
// Converts limits and reservations of memory to cgroup settings
// (docs/internals/design/tasks.md#resources).

#include <cstdint>

namespace es::cgroup {

constexpr int64_t kNanoPerCpu = 1'000'000'000;
constexpr int64_t kCpuPeriodUs = 100'000;  // the default of the kernel and of Docker

// CPU time per kCpuPeriodUs; the kernel refuses less than 1000. Pre: limit_cpu_nano > 0.
int64_t cpu_quota_us(int64_t limit_cpu_nano);

// oom_score_adj of a task that sets none, for the case that the kernel has to kill. The kernel ranks
// a process by its size plus this many thousandths of the memory, so with the result, it ranks tasks
// by their use above their reservation. `lowest`: the lowest score that the daemon may set. Never 0,
// which crun 1.8.1 ignores.
int64_t oom_score_adj(int64_t reserved_bytes, int64_t total_bytes, int64_t lowest);

// pids.max of a task without a limit: a quarter of the kernel's limit for threads, within
// 256..4096. The kernel's limit depends on the memory: 4096 on a board with 512 MB. A fork bomb
// then leaves PIDs for other tasks.
int64_t max_default_pids(int64_t max_kernel_threads);

}  // namespace es::cgroup
