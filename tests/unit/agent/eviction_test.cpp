#include "core/agent/eviction.h"

#include <doctest.h>

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

#include "core/base/prng.h"

namespace es::agent {

namespace {

constexpr int64_t kMebi = 1 << 20;

struct HeapUse {
  int64_t reserved, resident;  // in MiB, like the others
  int64_t cached = 0, swappable = 0, swapped = 0;
};

std::vector<TaskMemory> tasks_using(const std::vector<HeapUse>& uses) {
  std::vector<TaskMemory> tasks;
  tasks.reserve(uses.size());
  for (const HeapUse& use : uses)
    tasks.push_back({TaskId(), use.reserved * kMebi, (use.resident + use.swapped) * kMebi,
                     use.cached * kMebi, use.swapped * kMebi, use.swappable * kMebi});
  return tasks;
}

// A board has 470 MiB, of which the ceiling leaves 20.
BoardMemory in_bytes(BoardMemory board) {
  board.total_bytes = 470;
  for (int64_t* size : {&board.total_bytes, &board.available_bytes, &board.free_swap_bytes,
                        &board.used_swap_bytes, &board.compressed_bytes})
    *size *= kMebi;
  return board;
}

// A heap that grows evenly between two times, in seconds, and swings below that size.
struct DrawnHeap {
  double from_s, until_s, base_mib, gain_mib;
  double swing_mib = 0;

  int64_t bytes_at(double time_s) const {
    const double part = std::clamp((time_s - from_s) / (until_s - from_s), 0.0, 1.0);
    const double swing = swing_mib * std::fmod(time_s, 7) / 7;
    return static_cast<int64_t>((base_mib + gain_mib * part - swing) * kMebi);
  }
};

// Samples as the daemon does: each 10 s, each second while the sum grows, and at the end.
std::vector<TaskMemory> sampled_until(double end_s, const std::vector<DrawnHeap>& heaps) {
  std::vector<GrowthHistory> histories(heaps.size());
  std::vector<TaskMemory> tasks(heaps.size());
  int64_t last_sum = 0;
  for (double time_s = 0;;) {
    int64_t sum = 0;
    for (size_t i = 0; i < heaps.size(); ++i) {
      sum += tasks[i].used_bytes = heaps[i].bytes_at(time_s);
      histories[i].add(Instant{static_cast<int64_t>(time_s * 1e9)}, tasks[i].used_bytes);
    }
    if (time_s >= end_s) break;
    time_s = std::min(time_s + (sum - std::exchange(last_sum, sum) >= kMebi ? 1 : 10), end_s);
  }
  for (size_t i = 0; i < heaps.size(); ++i) tasks[i].growth = histories[i].growth();
  return tasks;
}

ptrdiff_t victim_among(const std::vector<TaskMemory>& tasks) {
  const TaskMemory* const victim = task_to_evict(tasks);
  return victim == nullptr ? -1 : victim - tasks.data();
}

}  // namespace

// The rows follow Linux 6.12. Its Documentation/admin-guide has the rules: cgroup-v2.rst for
// memory.min, memory.swap.max and the charge for zswap, and blockdev/zram.rst for mm_stat.
TEST_CASE("when a board is short of memory, and whether swap may help") {
  using enum Relief;
  struct Row {
    const char* what;
    BoardMemory board;
    std::vector<HeapUse> tasks;
    Relief relief;
  };
  const HeapUse db{200, 120, 0, 120};
  const HeapUse idle{0, 160, 0, 160, 240};
  const Row rows[] = {
      {"unused reservations are lent", {0, 60}, {{200, 20}, {0, 330}}, kNone},
      {"only the margin is left", {0, 20}, {{200, 160}, {0, 40}}, kEvict},
      {"a cache that a reservation protects is not available",
       {0, 62},
       {{100, 10, 40}, {0, 300}},
       kEvict},
      {"another cache is", {0, 62}, {{10, 10, 40}, {0, 300}}, kNone},
      {"a board that thrashes", {0, 50, 0, 30}, {{0, 380}}, kEvict},
      {"a task that thrashes within its own limit", {0, 200, 0, 90}, {{0, 100}}, kNone},
      {"the kernel cannot reclaim what seems available", {0, 90, 0, 0, true}, {{0, 300}}, kEvict},
      {"swap has room", {0, 20, 230}, {db, idle}, kSwap},
      {"a short stall while pages move there", {0, 20, 230, 80, false, 20}, {db, idle}, kSwap},
      {"a stall that is over", {0, 40, 230, 5, false, 60}, {db, idle}, kNone},
      {"a card that programs keep waiting for", {0, 20, 1800, 80, false, 45}, {db, idle}, kEvict},
      {"swap is full", {0, 20, 2}, {db, idle}, kEvict},
      {"full swap beside free memory", {0, 200, 0}, {{0, 60, 0, 60, 470}}, kNone},
      {"a limit, locked pages or sockets", {0, 20, 470}, {db, {0, 240}}, kEvict},
      {"reserved pages stay", {0, 20, 470}, {{400, 360, 0, 360}, {0, 3, 0, 3}}, kEvict},
      {"an old kernel swaps by itself", {0, 20, 230, 0, false, 0, 0, 0, false}, {db, idle}, kNone},
      {"until it fails", {0, 10, 230, 0, true, 0, 0, 0, false}, {db, idle}, kEvict},
  };
  for (const Row& row : rows) {
    INFO(std::string(row.what));
    CHECK(needed_relief(in_bytes(row.board), tasks_using(row.tasks)) == row.relief);
  }
}

TEST_CASE("if no task grows, the one furthest above its reservation ends") {
  CHECK(victim_among(tasks_using({{200, 160}, {0, 40}})) == 1);
  CHECK(victim_among(tasks_using({{100, 190}, {0, 60}, {150, 160}})) == 0);
  CHECK(victim_among(tasks_using({{50, 40, 300}, {0, 5}})) == 1);              // a cache is no use
  CHECK(victim_among(tasks_using({{100, 250}, {50, 60, 0, 60, 2000}})) == 1);  // swap is
  CHECK(victim_among(tasks_using({{200, 199}, {100, 100}})) == -1);
  CHECK(victim_among({}) == -1);
}

TEST_CASE("a leak of any speed ends before a database that has settled, whatever they reserve") {
  for (uint64_t seed = 0; seed < 120; ++seed) {
    CAPTURE(seed);
    Prng random(seed);
    const auto draw = [&](double least, double most) {
      return least * std::pow(most / least, static_cast<double>(random.below(1'000)) / 1'000);
    };
    const double fill_s = draw(1, 20'000);
    const double filled_s = draw(1, 5'000) + fill_s;
    const double end_s = filled_s + std::max(draw(15, 90'000), fill_s / 20);
    const double leak_s = std::min(draw(0.5, 90'000), end_s);
    const DrawnHeap db{filled_s - fill_s, filled_s, 20, draw(100, 300), seed % 2 == 0 ? 0.0 : 3};
    const DrawnHeap leak{end_s - leak_s, end_s, 5, draw(20, 200)};
    std::vector<TaskMemory> tasks = sampled_until(end_s, {db, leak});
    for (const int64_t db_mib : {0, 32, 96, 400}) {
      for (const int64_t leak_mib : {0, 16}) {
        tasks[0].reserved_bytes = db_mib * kMebi;
        tasks[1].reserved_bytes = leak_mib * kMebi;
        CHECK(victim_among(tasks) == 1);
      }
    }
    tasks[0].reserved_bytes = 0;
    tasks[1].reserved_bytes = 300 * kMebi;
    CHECK(victim_among(tasks) == 0);
  }
}

TEST_CASE("a slow leak ends although a neighbour takes the last megabytes") {
  constexpr double kDay = 86'400;
  const auto tasks = sampled_until(kDay, {{kDay - 3, kDay, 200, 25}, {0, kDay, 5, 180}});
  CHECK(victim_among(tasks) == 1);
  const Growth growth = tasks[1].growth.value();
  CHECK(growth.bytes > 170 * kMebi);
  CHECK(growth.age > hours(22));
}

TEST_CASE("a leak that pauses, or that has been frozen, still ends first") {
  CHECK(victim_among(sampled_until(300, {{10, 20, 20, 250}, {280, 290, 5, 90}})) == 1);
  GrowthHistory history;
  for (int64_t second = 0; second <= 20; ++second) {
    const Instant now = Instant() + seconds(second + (second > 10 ? 100 : 0));
    if (second == 11) history.skip_until(now - seconds(1));
    history.add(now, second * 10 * kMebi);
  }
  const TaskMemory task{TaskId(), 16 * kMebi, 200 * kMebi, 0, 0, 0, history.growth()};
  CHECK(is_outgrowing(task));
  CHECK(eviction_reason(task) ==
        "the board was short of memory, and it used 200 MiB with a reservation of 16 MiB; it had "
        "grown by 200 MiB in the last 20s");
}

TEST_CASE("a leak below a peak of the start is seen") {
  GrowthHistory history;
  history.add({}, 300 * kMebi);
  for (int64_t second = 1; second < 200; ++second)
    history.add(Instant() + seconds(second), (20 + second) * kMebi);
  CHECK(history.growth().has_value());
}

TEST_CASE("a probe swaps until the board has room, or until swapping has proved useless") {
  using enum SwapProbe::Verdict;
  struct Row {
    const char* what;
    int64_t noise_mib;      // the first pages, which do not shrink
    int64_t kept_percent;   // of the others
    int64_t taken_percent;  // of what is freed, by another program
    SwapProbe::Verdict verdict;
    int64_t swapped_mib;
  };
  for (const Row& row : {Row{"idle pages", 0, 25, 0, kHelped, 16},
                         {"the first pages do not shrink", 20, 25, 0, kHelped, 36},
                         {"no page shrinks", 0, 100, 0, kFailed, 56},
                         {"a reserved task is filling its heap", 0, 25, 100, kHelped, 56}}) {
    INFO(std::string(row.what));
    BoardMemory board = in_bytes({0, 24, 470});
    const std::vector<TaskMemory> tasks = tasks_using({{0, 380, 0, 380}});
    SwapProbe probe(board);
    SwapProbe::Verdict verdict = kGoOn;
    while (verdict == kGoOn) {
      const bool is_noise = board.used_swap_bytes < row.noise_mib * kMebi;
      const int64_t kept_bytes = probe.step_bytes() * (is_noise ? 100 : row.kept_percent) / 100;
      board.used_swap_bytes += probe.step_bytes();
      board.compressed_bytes += kept_bytes;
      board.available_bytes += (probe.step_bytes() - kept_bytes) * (100 - row.taken_percent) / 100;
      verdict = probe.judge(board, tasks, false);
    }
    CHECK(verdict == row.verdict);
    CHECK(board.used_swap_bytes == row.swapped_mib * kMebi);
  }
}

TEST_CASE("swap that frees nothing cannot take the last half of the margin") {
  for (int64_t available_mib = 10; available_mib < 100; ++available_mib) {
    const BoardMemory board = in_bytes({0, available_mib, 470});
    CHECK(board.available_bytes - swap_allowance_bytes(board) >= 10 * kMebi);
  }
}

TEST_CASE("a reservation protects only what its task holds in memory") {
  CHECK(protected_bytes(tasks_using({{380, 120, 40}, {50, 90}, {50, 30, 0, 0, 60}, {0, 200}})) ==
        (160 + 50 + 30) * kMebi);
}

}  // namespace es::agent
