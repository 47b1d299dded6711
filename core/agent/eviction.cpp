#include "core/agent/eviction.h"

#include <algorithm>

namespace es::agent {

namespace {

constexpr int64_t kMinMarginBytes = 20 << 20;  // enough for the daemon and a login
constexpr int64_t kMaxMarginBytes = 256 << 20;
// To end a task with less than this above its reservation would not help.
constexpr int64_t kMinExcessBytes = 1 << 20;
// A task has grown if it has gained this much, which is more than a healthy heap varies.
constexpr int64_t kMinGrowthBytes = 4 << 20;
// With less than an eighth to spare, a board thrashes if it waits for memory this much of the time.
constexpr int64_t kThrashingPercent = 25;
// To move idle pages to swap stalls a board, too, but only once. The average over a minute reaches
// this after a stall of 30 s, which is also how long systemd-oomd waits.
constexpr int64_t kLastingThrashingPercent = 40;
// The first pages in swap say little about how well the next ones will shrink.
constexpr int64_t kMinSwapSampleBytes = 16 << 20;

int64_t resident_of(const TaskMemory& task) { return task.used_bytes - task.swapped_bytes; }

// Returns the memory that is freed if `bytes` move to swap. A disk frees all of it, and zram as
// much as it has saved on the pages that it holds.
int64_t freed_by_swapping(const BoardMemory& board, int64_t bytes) {
  const int64_t kept_percent =
      100 * board.compressed_bytes / std::max(board.used_swap_bytes, kMinSwapSampleBytes);
  return bytes * std::max<int64_t>(100 - kept_percent, 0) / 100;
}

// Free swap is room only while there are pages to move there, and a reservation keeps its pages in
// memory. Only half of the gain counts, because running programs need some of those pages.
int64_t swap_room_bytes(const BoardMemory& board, std::span<const TaskMemory> tasks) {
  int64_t movable = 0;
  for (const TaskMemory& task : tasks) {
    const int64_t unprotected = resident_of(task) - task.reserved_bytes;
    movable += std::clamp<int64_t>(unprotected, 0, task.swappable_bytes);
  }
  return freed_by_swapping(board, std::min(movable, board.free_swap_bytes)) / 2;
}

// The result is negative if the protected caches are larger than what is available.
int64_t spare_without_swap(const BoardMemory& board, std::span<const TaskMemory> tasks) {
  int64_t spare = board.available_bytes;
  for (const TaskMemory& task : tasks)
    spare -= std::clamp<int64_t>(task.reserved_bytes - resident_of(task), 0, task.cached_bytes);
  return spare;
}

bool is_short(const BoardMemory& board, std::span<const TaskMemory> tasks) {
  const int64_t spare = spare_bytes(board, tasks);
  // The tasks reach their ceiling at the margin, so the threshold is above it.
  const int64_t threshold_bytes = system_margin_bytes(board.total_bytes) * 7 / 5;
  if (spare < threshold_bytes || board.is_over_ceiling) return true;
  // Swap is no room if programs keep waiting for it.
  const bool is_lasting = board.lasting_stall_percent >= kLastingThrashingPercent;
  return board.stall_percent >= kThrashingPercent &&
         (is_lasting ? spare_without_swap(board, tasks) : spare) < board.total_bytes / 8;
}

// Pages in swap count only with the memory that they still take, up to the size that the task has
// had since its start. What it has gained since counts in full, or a leak could hide in swap.
int64_t excess_bytes(const BoardMemory& board, const TaskMemory& task) {
  const int64_t idle_bytes = std::min(task.swapped_bytes, task.baseline_bytes);
  return task.used_bytes - freed_by_swapping(board, idle_bytes) - task.reserved_bytes;
}

int64_t growth_of(const TaskMemory& task) {
  return task.reserved_bytes > 0 ? 0 : task.used_bytes - task.baseline_bytes;
}

}  // namespace

int64_t system_margin_bytes(int64_t total_bytes) {
  return std::clamp(total_bytes / 32, kMinMarginBytes, kMaxMarginBytes);
}

int64_t spare_bytes(const BoardMemory& board, std::span<const TaskMemory> tasks) {
  return std::max<int64_t>(spare_without_swap(board, tasks) + swap_room_bytes(board, tasks), 0);
}

int64_t protected_bytes(std::span<const TaskMemory> tasks) {
  int64_t sum = 0;
  for (const TaskMemory& task : tasks)
    sum += std::min(resident_of(task) + task.cached_bytes, task.reserved_bytes);
  return sum;
}

const TaskMemory* task_to_evict(const BoardMemory& board, std::span<const TaskMemory> tasks) {
  if (tasks.empty() || !is_short(board, tasks)) return nullptr;
  const auto excess_of = [&](const TaskMemory& task) { return excess_bytes(board, task); };
  const TaskMemory& furthest = *std::ranges::max_element(tasks, {}, excess_of);
  if (excess_of(furthest) < kMinExcessBytes) return nullptr;
  const TaskMemory& grown = *std::ranges::max_element(tasks, {}, growth_of);
  const TaskMemory& chosen =
      furthest.reserved_bytes == 0 && growth_of(grown) >= kMinGrowthBytes ? grown : furthest;
  if (chosen.swapped_bytes == 0 || chosen.is_growing) return &chosen;
  // A task that rests with pages in swap is spared if another one is taking the memory right now.
  const auto growing_excess_of = [&](const TaskMemory& task) {
    return task.is_growing ? excess_of(task) : 0;
  };
  const TaskMemory& growing = *std::ranges::max_element(tasks, {}, growing_excess_of);
  return growing_excess_of(growing) >= kMinGrowthBytes ? &growing : &chosen;
}

}  // namespace es::agent
