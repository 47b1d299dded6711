#pragma once
// Converts reservations and limits to cgroup settings (CONTRIBUTING.md#principles). Reservations
// become relative weights that add up to the whole machine. The scheduler never reserves more than
// the machine has, so under load a task gets at least what it reserved. Tasks without a reservation
// share one weight (docs/internals/design/tasks.md#resources).

#include <cstdint>

namespace es::cgroup {

constexpr int64_t kNanoPerCpu = 1'000'000'000;
constexpr int64_t kCpuPeriodUs = 100'000;  // the default of the kernel and of Docker

// v1 cpu.shares: 1024 for one CPU, 2..262144.
int64_t cpu_shares(int64_t reserved_cpu_nano);

// v2 cpu.weight: 100 for one CPU, 1..10000.
int64_t cpu_weight(int64_t reserved_cpu_nano);

// What all tasks without a reservation weigh together: the CPU time that nobody has reserved, but
// at most half of the machine. The kernel applies weights on each CPU separately. With more than
// half, their threads would take from a single thread what it has reserved.
int64_t unreserved_cpu_nano(int64_t cpu_count, int64_t reserved_cpu_nano);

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
