#include "platform/linux/cgroup/limits.h"

#include <algorithm>

#include "core/base/assert.h"

namespace es::cgroup {

namespace {

// Scales whole CPUs and the rest separately to avoid an overflow.
int64_t scale(int64_t cpu_nano, int64_t per_cpu) {
  constexpr int64_t kMaxCpuNano = 1'000'000 * kNanoPerCpu;  // more CPUs than any machine has
  cpu_nano = std::clamp<int64_t>(cpu_nano, 0, kMaxCpuNano);
  return cpu_nano / kNanoPerCpu * per_cpu + cpu_nano % kNanoPerCpu * per_cpu / kNanoPerCpu;
}

}  // namespace

int64_t cpu_quota_us(int64_t limit_cpu_nano) {
  ES_ASSERT(limit_cpu_nano > 0);
  return std::max<int64_t>(scale(limit_cpu_nano, kCpuPeriodUs), 1000);
}

int64_t oom_score_adj(int64_t reserved_bytes, int64_t total_bytes, int64_t lowest) {
  // A small process of a task without a reservation goes before the programs of the system, unless
  // one of these has taken half of the memory.
  constexpr int64_t kUnreservedScore = 500;
  const int64_t reserved_per_mille = reserved_bytes / std::max<int64_t>(total_bytes / 1'000, 1);
  const int64_t score = std::max(kUnreservedScore - reserved_per_mille, lowest);
  return score == 0 ? 1 : score;
}

int64_t max_default_pids(int64_t max_kernel_threads) {
  return std::clamp<int64_t>(max_kernel_threads / 4, 256, 4096);
}

}  // namespace es::cgroup
