#include "platform/linux/cgroup/cpu_weights.h"

#include <algorithm>
#include <cmath>

#include "platform/linux/cgroup/limits.h"

namespace es::cgroup {

namespace {

// The tasks, the daemon and the host each get a third of what nobody has reserved, and at least this
// part of the board, so that a fully reserved board still answers and finishes its own work.
constexpr double kMinPart = 0.045;
// The kernel applies weights on each processor separately, and balances them only roughly. A thread
// keeps a whole processor only if it outweighs the others by more than the arithmetic asks for.
constexpr double kMultiCoreFactor = 3;
constexpr double kTreeWeightPerReservedCpu = 600;
constexpr double kMaxAddedTreeWeight = 1'600;

int64_t as_weight(double weight) {
  return std::clamp<int64_t>(std::llround(weight), 1, kMaxCpuWeight);
}

}  // namespace

CpuWeights cpu_weights(int64_t cpu_count, std::span<const int64_t> reserved_nano) {
  const auto cpus_of = [](int64_t nano) { return static_cast<double>(nano) / kNanoPerCpu; };
  const auto cpus = static_cast<double>(cpu_count);
  double reserved = 0;
  double largest = 0;
  for (const int64_t nano : reserved_nano) {
    reserved += cpus_of(nano);
    largest = std::max(largest, cpus_of(nano));
  }
  const double part = std::max((1 - reserved / cpus) / 3, kMinPart);
  CpuWeights weights;
  weights.tree =
      as_weight(std::max(kDefaultCpuWeight * (1 - 2 * part) / part,
                         kDefaultCpuWeight * cpus +
                             std::min(kTreeWeightPerReservedCpu * reserved, kMaxAddedTreeWeight)));
  // A task without a reservation keeps the default as long as the others fit above it, because
  // OpenJDK 8 derives its number of processors from any other weight.
  constexpr double kMaxRatio = double{kMaxCpuWeight} / kDefaultCpuWeight;
  const double least_per_cpu = static_cast<double>(reserved_nano.size()) / (part * cpus);
  const double per_cpu = largest == 0
                             ? 0
                             : std::clamp((kMaxRatio - 1) / largest, least_per_cpu,
                                          least_per_cpu * (cpu_count > 1 ? kMultiCoreFactor : 1));
  const double base = kMaxCpuWeight / std::max(1 + per_cpu * largest, kMaxRatio);
  for (const int64_t nano : reserved_nano)
    weights.tasks.push_back(as_weight(base * (1 + per_cpu * cpus_of(nano))));
  return weights;
}

}  // namespace es::cgroup
