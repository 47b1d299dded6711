#pragma once
// Turns reservations of processor time into weights (docs/internals/design/tasks.md#processor-time).
// On a busy board, each task gets its reservation and an equal part of the tasks' share of the rest.
// The weights are those of cgroup v2, whose default is 100.

#include <cstdint>
#include <span>
#include <vector>

namespace es::cgroup {

constexpr int64_t kDefaultCpuWeight = 100;
constexpr int64_t kMaxCpuWeight = 10'000;

struct CpuWeights {
  int64_t tree = 0;            // of all tasks, beside the daemon and the programs of the host
  std::vector<int64_t> tasks;  // within the tree
};

// `reserved_nano` has an element for each task, which is 0 without a reservation.
CpuWeights cpu_weights(int64_t cpu_count, std::span<const int64_t> reserved_nano);

}  // namespace es::cgroup
