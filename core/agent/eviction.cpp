#include "core/agent/eviction.h"

#include <algorithm>
#include <tuple>

#include "core/model/volume_mirror.h"

namespace es::agent {

namespace {

constexpr int64_t kMinMarginBytes = 20 << 20;  // enough for the daemon and a login
constexpr int64_t kMaxMarginBytes = 256 << 20;
// To end a task with less than this above its reservation would not help.
constexpr int64_t kMinExcessBytes = 1 << 20;
// With less than an eighth to spare, a board thrashes if it waits for memory this much of the time.
constexpr int64_t kThrashingPercent = 25;
// To move idle pages to swap stalls a board, too, but only once. The average over a minute reaches
// this after a stall of 30 s, which is also how long systemd-oomd waits.
constexpr int64_t kLastingThrashingPercent = 40;
constexpr int64_t kMaxSwapStepBytes = 16 << 20;
// The first pages may not shrink although the later ones do, so a probe swaps this many steps.
constexpr int64_t kSwappedSteps = 14;
// A step may drop cached files instead.
constexpr int64_t kMaxProbeSteps = 2 * kSwappedSteps;
// A probe has helped if it has freed this many steps.
constexpr int64_t kHelpfulSteps = 2;

int64_t resident_of(const TaskMemory& task) { return task.used_bytes - task.swapped_bytes; }
int64_t excess_of(const TaskMemory& task) { return task.used_bytes - task.reserved_bytes; }

// The tasks reach their ceiling at the margin, so the threshold is above it.
int64_t threshold_bytes(const BoardMemory& board) {
  return system_margin_bytes(board.total_bytes) * 7 / 5;
}

int64_t swap_step_bytes(const BoardMemory& board) {
  return std::min(system_margin_bytes(board.total_bytes) / 5, kMaxSwapStepBytes);
}

bool can_swap(const BoardMemory& board, std::span<const TaskMemory> tasks) {
  return swap_room_bytes(board, tasks) >= swap_step_bytes(board);
}

std::string whole_mebibytes(int64_t bytes) { return std::to_string(bytes >> 20) + " MiB"; }

}  // namespace

int64_t system_margin_bytes(int64_t total_bytes) {
  return std::clamp(total_bytes / 32, kMinMarginBytes, kMaxMarginBytes);
}

int64_t spare_bytes(const BoardMemory& board, std::span<const TaskMemory> tasks) {
  int64_t spare = board.available_bytes;
  for (const TaskMemory& task : tasks)
    spare -= std::clamp<int64_t>(task.reserved_bytes - resident_of(task), 0, task.cached_bytes);
  return std::max<int64_t>(spare, 0);
}

// A reservation keeps its pages in memory.
int64_t swap_room_bytes(const BoardMemory& board, std::span<const TaskMemory> tasks) {
  int64_t movable = 0;
  for (const TaskMemory& task : tasks)
    movable +=
        std::clamp<int64_t>(resident_of(task) - task.reserved_bytes, 0, task.swappable_bytes);
  return std::min(movable, board.free_swap_bytes);
}

int64_t protected_bytes(std::span<const TaskMemory> tasks) {
  int64_t sum = 0;
  for (const TaskMemory& task : tasks)
    sum += std::min(resident_of(task) + task.cached_bytes, task.reserved_bytes);
  return sum;
}

int64_t swap_allowance_bytes(const BoardMemory& board) {
  const int64_t half_bytes = system_margin_bytes(board.total_bytes) / 2;
  return std::clamp<int64_t>(board.available_bytes - half_bytes, 0, half_bytes);
}

Relief needed_relief(const BoardMemory& board, std::span<const TaskMemory> tasks) {
  const int64_t spare = spare_bytes(board, tasks);
  const bool has_swap = can_swap(board, tasks);
  // Swap is no room if programs keep waiting for it.
  if (board.stall_percent >= kThrashingPercent && spare < board.total_bytes / 8 &&
      (!has_swap || board.lasting_stall_percent >= kLastingThrashingPercent))
    return Relief::kEvict;
  if (spare >= threshold_bytes(board) && !board.is_over_ceiling) return Relief::kNone;
  if (has_swap && board.can_reclaim) return Relief::kSwap;
  return has_swap && !board.is_over_ceiling ? Relief::kNone : Relief::kEvict;
}

bool is_outgrowing(const TaskMemory& task) {
  return task.growth && task.growth->rest == Duration() && excess_of(task) >= kMinExcessBytes;
}

// A reservation only ever lowers the rank of its task.
const TaskMemory* task_to_evict(std::span<const TaskMemory> tasks) {
  const auto rank_of = [](const TaskMemory& task) {
    const Growth growth = task.growth.value_or(Growth{.steady_bytes = excess_of(task)});
    return std::tuple(excess_of(task) >= kMinExcessBytes, task.growth.has_value(), -growth.rest.ns,
                      std::min(growth.steady_bytes, excess_of(task)));
  };
  const auto first = std::ranges::max_element(tasks, {}, rank_of);
  return first != tasks.end() && excess_of(*first) >= kMinExcessBytes ? &*first : nullptr;
}

std::string eviction_reason(const TaskMemory& task) {
  return "the board was short of memory, and it used " + whole_mebibytes(task.used_bytes) +
         (task.reserved_bytes == 0
              ? " with no reservation"
              : " with a reservation of " + whole_mebibytes(task.reserved_bytes)) +
         (task.growth ? "; it had grown by " + whole_mebibytes(task.growth->bytes) +
                            " in the last " + age_text(std::max(task.growth->age, seconds(1)))
                      : "; no task above its reservation was growing");
}

int64_t SwapProbe::step_bytes() const { return swap_step_bytes(before_); }

SwapProbe::Verdict SwapProbe::judge(const BoardMemory& board, std::span<const TaskMemory> tasks,
                                    bool is_late) {
  const int64_t surplus_bytes =
      board.is_over_ceiling ? -1 : spare_bytes(board, tasks) - threshold_bytes(board);
  if (surplus_bytes >= kHelpfulSteps * step_bytes()) return Verdict::kHelped;
  const int64_t swapped_bytes = board.used_swap_bytes - before_.used_swap_bytes;
  if (++steps_ < kMaxProbeSteps && swapped_bytes < kSwappedSteps * step_bytes() && !is_late &&
      can_swap(board, tasks))
    return Verdict::kGoOn;
  // Other programs may have taken what the probe has freed.
  const int64_t freed_bytes = swapped_bytes - (board.compressed_bytes - before_.compressed_bytes);
  return surplus_bytes >= 0 || freed_bytes >= kHelpfulSteps * step_bytes() ? Verdict::kHelped
                                                                           : Verdict::kFailed;
}

}  // namespace es::agent
