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

bool is_short(const BoardMemory& board, int64_t spare) {
  // The tasks reach their ceiling at the margin, so the threshold is above it.
  const int64_t threshold_bytes = system_margin_bytes(board.total_bytes) * 7 / 5;
  return spare < threshold_bytes || board.is_over_ceiling ||
         (spare < board.total_bytes / 8 && board.stall_percent >= kThrashingPercent);
}

int64_t excess_of(const TaskMemory& task) { return task.used_bytes - task.reserved_bytes; }

int64_t growth_of(const TaskMemory& task) {
  return task.reserved_bytes > 0 ? 0 : task.used_bytes - task.baseline_bytes;
}

}  // namespace

int64_t system_margin_bytes(int64_t total_bytes) {
  return std::clamp(total_bytes / 32, kMinMarginBytes, kMaxMarginBytes);
}

// Only half of the swap counts, because zram takes memory for it.
int64_t spare_bytes(const BoardMemory& board, std::span<const TaskMemory> tasks) {
  int64_t spare = board.available_bytes + board.free_swap_bytes / 2;
  for (const TaskMemory& task : tasks)
    spare -= std::clamp<int64_t>(-excess_of(task), 0, task.cached_bytes);
  return std::max<int64_t>(spare, 0);
}

const TaskMemory* task_to_evict(const BoardMemory& board, std::span<const TaskMemory> tasks) {
  if (tasks.empty() || !is_short(board, spare_bytes(board, tasks))) return nullptr;
  const TaskMemory& furthest = *std::ranges::max_element(tasks, {}, excess_of);
  if (excess_of(furthest) < kMinExcessBytes) return nullptr;
  const TaskMemory& grown = *std::ranges::max_element(tasks, {}, growth_of);
  return furthest.reserved_bytes == 0 && growth_of(grown) >= kMinGrowthBytes ? &grown : &furthest;
}

}  // namespace es::agent
