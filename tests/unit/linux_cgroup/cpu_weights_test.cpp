// What the weights give each task on a busy board, by the arithmetic of the kernel's scheduler.

#include "platform/linux/cgroup/cpu_weights.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "core/base/prng.h"
#include "doctest/doctest.h"

namespace es::cgroup {

namespace {

// Returns the part of the board that the first task gets. The bits of `busy` are those of the other
// tasks; `outsiders` are busy cgroups beside the tree, such as the daemon's.
double first_share(const CpuWeights& weights, uint64_t busy, int outsiders) {
  int64_t sum = weights.tasks[0];
  for (size_t i = 1; i < weights.tasks.size(); ++i)
    sum += (busy >> i & 1) != 0 ? weights.tasks[i] : 0;
  return static_cast<double>(weights.tasks[0] * weights.tree) /
         static_cast<double>(sum * (weights.tree + outsiders * kDefaultCpuWeight));
}

}  // namespace

TEST_CASE("a task gets its reservation, and no less with one than without") {
  for (uint64_t seed = 0; seed < 2'000; ++seed) {
    CAPTURE(seed);
    Prng random(seed);
    const int64_t cpu_count = seed % 2 == 0 ? 1 : 4;
    std::vector<int64_t> reserved_nano(1 + random.below(seed % 3 == 0 ? 40 : 5));
    auto left_nano = static_cast<uint64_t>(cpu_count * 900'000'000);
    for (int64_t& nano : reserved_nano) {
      nano = static_cast<int64_t>(random.below(2) == 0 ? 0 : random.below(left_nano + 1));
      left_nano -= static_cast<uint64_t>(nano);
    }
    const CpuWeights with = cpu_weights(cpu_count, reserved_nano);
    const double reserved = static_cast<double>(std::exchange(reserved_nano[0], 0)) /
                            static_cast<double>(cpu_count) / 1e9;
    const CpuWeights without = cpu_weights(cpu_count, reserved_nano);
    CHECK(first_share(with, ~uint64_t{0}, 2) >= 0.95 * reserved);
    const uint64_t busy = random.next();
    // The weights are whole numbers.
    CHECK(first_share(with, busy, 1) >= 0.97 * first_share(without, busy, 1));
  }
}

TEST_CASE("the host and the daemon keep a part of a board that is fully reserved") {
  for (const int64_t cpu_count : {1, 4}) {
    const int64_t all_nano[] = {cpu_count * 1'000'000'000, 0};
    CHECK(cpu_weights(cpu_count, all_nano).tree <= 21 * kDefaultCpuWeight);
  }
}

// OpenJDK 8 takes exactly this value for "no weight" (cpu_shares() in HotSpot's cgroup code).
TEST_CASE("a task without a reservation has the default weight, and so has each processor") {
  const int64_t reserved_nano[] = {0, 0, 1'000'000'000};
  CHECK(cpu_weights(4, reserved_nano).tasks[0] == kDefaultCpuWeight);
  const CpuWeights plain = cpu_weights(4, std::span(reserved_nano, 2));
  CHECK(plain.tasks == std::vector<int64_t>(2, kDefaultCpuWeight));
  CHECK(plain.tree == 4 * kDefaultCpuWeight);
}

}  // namespace es::cgroup
