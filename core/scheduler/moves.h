#pragma once
// What all moves of tasks have in common. A move begins with a second task in the slot, which names
// the first in Task::replaces. The control loop stops the first one (core/orchestrator/replicated.cpp).

#include "core/state/draft.h"
#include "core/state/liveness.h"

namespace es::scheduler {

// Returns true if no task of the service is on its way in or out. Pending tasks without a node, and
// tasks on lost nodes, may stay as they are for a long time, and do not count.
bool is_settled(const state::Draft& draft, const state::Liveness& liveness, ServiceId service);

// Returns true if the task serves, and nothing ties it to its node.
bool can_move(const state::Draft& draft, const Task& task);

inline bool is_updating(const Service& service) {
  return is_update_in_progress(service) || is_update_paused(service);
}

// Returns the task that takes the slot of `old` to the node `to`. Unless the service starts first, it only
// gets its image until `old` has ended.
Task new_moving_task(const state::Draft& draft, const Service& service, const Task& old, NodeId to,
                     TaskId id, WallTime wall);

}  // namespace es::scheduler
