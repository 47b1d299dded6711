#pragma once
// Decides when a board is short of memory, and which task ends for it
// (docs/internals/design/tasks.md#resources). The host measures, and passes the result to the agent
// as an event.

#include <cstdint>
#include <span>

#include "core/base/id.h"

namespace es::agent {

struct TaskMemory {
  TaskId task;
  int64_t reserved_bytes = 0;
  int64_t used_bytes = 0;      // what the kernel cannot reclaim, and what it has swapped out
  int64_t cached_bytes = 0;    // files that the kernel could drop
  int64_t baseline_bytes = 0;  // `used_bytes` soon after the task's start; 0 if it is still young
  int64_t swapped_bytes = 0;   // the part of `used_bytes` that is in swap
  // The part of `used_bytes` that the kernel could still move to swap.
  int64_t swappable_bytes = 0;
  bool is_growing = false;  // `used_bytes` has reached a new peak in the last seconds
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
  int64_t compressed_bytes = 0;  // what zram holds for `used_swap_bytes`; no cgroup counts it
};

// Returns what all tasks together must leave to the programs of the system.
int64_t system_margin_bytes(int64_t total_bytes);

// Returns the memory that any task could still get. Unlike MemAvailable, it lacks the cached files
// that a reservation protects, and includes what the kernel can gain by swapping.
int64_t spare_bytes(const BoardMemory& board, std::span<const TaskMemory> tasks);

// Returns the memory that the tasks now hold within their reservations, including cached files.
int64_t protected_bytes(std::span<const TaskMemory> tasks);

// Returns the task to end; null if the board copes, or if all tasks are within their reservations.
const TaskMemory* task_to_evict(const BoardMemory& board, std::span<const TaskMemory> tasks);

}  // namespace es::agent
