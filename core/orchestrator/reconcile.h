#pragma once
// Compares the tasks that a service should have with those that exist. Each service mode has its
// own function.

#include "core/orchestrator/restart.h"
#include "core/orchestrator/round.h"
#include "core/orchestrator/updater.h"

namespace es::orchestrator {

// Keeps one task in each slot. Slots are numbered from 1; the lowest free one is filled first.
void reconcile_replicated(Round& round, RestartSupervisor& restarts, UpdateSupervisor& updates,
                          ServiceId id);

// Keeps one task on every node that satisfies the constraints and is neither drained nor down.
// Paused nodes are left as they are.
void reconcile_global(Round& round, RestartSupervisor& restarts, UpdateSupervisor& updates,
                      ServiceId id);

// Returns true if this task of a job has not completed, and was not given up.
inline bool may_still_complete(const Task& task) {
  return task.desired_state <= TaskState::kComplete && task.status.state != TaskState::kComplete;
}

// Runs a task to completion in each slot. Slots are numbered from 0.
void reconcile_replicated_job(Round& round, RestartSupervisor& restarts, ServiceId id);

// Runs a task to completion on every node that existed when the iteration started.
void reconcile_global_job(Round& round, RestartSupervisor& restarts, ServiceId id);

}  // namespace es::orchestrator
