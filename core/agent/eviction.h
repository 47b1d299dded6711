#pragma once
// Decides when a board is short of memory, whether swap can help, and which task ends otherwise
// (docs/internals/design/tasks.md#memory). The host measures, and passes the result to the agent
// as an event.

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "core/agent/growth.h"
#include "core/base/id.h"

namespace es::agent {

struct TaskMemory {
  TaskId task;
  int64_t reserved_bytes = 0;
  int64_t used_bytes = 0;     // what the kernel cannot reclaim, and what it has swapped out
  int64_t cached_bytes = 0;   // files that the kernel could drop
  int64_t swapped_bytes = 0;  // the part of `used_bytes` that is in swap
  // The part of `used_bytes` that the kernel could still move to swap.
  int64_t swappable_bytes = 0;
  std::optional<Growth> growth = {};  // nothing if it has settled
};

struct BoardMemory {
  int64_t total_bytes = 0;
  int64_t available_bytes = 0;  // MemAvailable, without half of the slab caches and most free CMA
  int64_t free_swap_bytes = 0;
  int64_t stall_percent = 0;  // PSI `full` over 10 s; 0 without PSI
  // The kernel has failed to reclaim enough to keep the tasks below their ceiling.
  bool is_over_ceiling = false;
  int64_t lasting_stall_percent = 0;  // PSI `some` over a minute; 0 without PSI
  int64_t used_swap_bytes = 0;
  int64_t compressed_bytes = 0;  // what zram takes for `used_swap_bytes`; no cgroup counts it
  bool can_reclaim = true;       // the kernel lets the daemon move the tasks' pages to swap
};

// Returns what all tasks together must leave to the programs of the system.
int64_t system_margin_bytes(int64_t total_bytes);

// Returns the memory that any task could still get without swap. Unlike MemAvailable, it lacks the
// cached files that a reservation protects.
int64_t spare_bytes(const BoardMemory& board, std::span<const TaskMemory> tasks);

// Returns how much of the tasks' memory could still move to swap.
int64_t swap_room_bytes(const BoardMemory& board, std::span<const TaskMemory> tasks);

// Returns the memory that the tasks now hold within their reservations, including cached files.
int64_t protected_bytes(std::span<const TaskMemory> tasks);

// Returns how much more the tasks may swap until the next check. zram may need as much memory as
// it takes, so this is what the board can lose without a stall.
int64_t swap_allowance_bytes(const BoardMemory& board);

enum class Relief : uint8_t {
  kNone,  // the board copes
  kSwap,  // run a SwapProbe
  kEvict,
};
Relief needed_relief(const BoardMemory& board, std::span<const TaskMemory> tasks);

// Returns true if the task is taking memory beyond its reservation right now.
bool is_outgrowing(const TaskMemory& task);

// Returns the task that ends if one must; null if all are within their reservations.
const TaskMemory* task_to_evict(std::span<const TaskMemory> tasks);

// Returns a sentence about "it", the task.
std::string eviction_reason(const TaskMemory& task);

// SwapProbe: finds out whether swapping frees memory, by swapping in steps while the growing tasks
// are frozen. No counter tells how well the next pages will shrink in zram.
class SwapProbe {
 public:
  enum class Verdict : uint8_t { kGoOn, kHelped, kFailed };

  explicit SwapProbe(const BoardMemory& board) : before_(board) {}

  int64_t step_bytes() const;
  // Call this after each step. With `is_late`, there is no time for another one.
  Verdict judge(const BoardMemory& board, std::span<const TaskMemory> tasks, bool is_late);

 private:
  BoardMemory before_;
  int64_t steps_ = 0;
};

}  // namespace es::agent
