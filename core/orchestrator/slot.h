#pragma once
// Slot: the tasks that ran one after another in the same place of a service: a number in a
// replicated service, a node in a global one.

#include <cstdint>
#include <vector>

#include "core/orchestrator/round.h"

namespace es::orchestrator {

bool is_job(const Service& service);
bool is_global(const Service& service);  // one task per node, including jobs

// The desired state of a task that should do its work.
TaskState working_state(const Service& service);

struct SlotKey {
  ServiceId service;
  uint64_t number = 0;  // 0 for global services
  NodeId node;          // empty except for global services

  auto operator<=>(const SlotKey&) const = default;
};
SlotKey slot_of(const Service& service, const Task& task);

struct Slot {
  SlotKey key;
  std::vector<state::Ref<Task>> tasks;  // oldest first
};

// Groups the tasks into slots, sorted by key.
std::vector<Slot> slots_of(const Service& service, std::vector<state::Ref<Task>> tasks);

// Compares the entries that created the tasks. Tasks created by this draft are the newest.
bool is_older(const Task& a, const Task& b);

// Creates a task with the service's current spec. It waits for a node or, if it has one, for the
// scheduler's confirmation.
Task new_task(Round& round, const Service& service, const SlotKey& slot, TaskState desired);

// The Task::home_node of the task's successor: none if the task is at home.
NodeId inherited_home(const Task& task);

// Returns true if the task serves, or only fails a health check that the service's release ignores.
bool counts_as_serving(const Service& service, const Task& task);

// Returns true if the update may go back to the previous spec by itself.
bool may_roll_back(const Service& service);

}  // namespace es::orchestrator
