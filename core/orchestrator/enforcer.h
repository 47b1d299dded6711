#pragma once
// The constraint enforcer: finds tasks that no longer fit on their node after its labels or
// resources have changed.

#include "core/orchestrator/restart.h"
#include "core/orchestrator/round.h"

namespace es::orchestrator {

// Stops tasks that no longer fit on the node, if it is active, and restarts them elsewhere. The
// oldest tasks keep their reservations.
void enforce_on_node(Round& round, RestartSupervisor& restarts, NodeId id);
// Stops tasks of the service that violate its constraints on an active node, and restarts them
// elsewhere.
void enforce_on_service(Round& round, RestartSupervisor& restarts, ServiceId id);

// Returns the status to record when the task's agent reports `seen`. A task that the enforcer stops
// is shown as rejected only when it has ended, because its reservation is not free before.
TaskStatus status_to_record(const Task& task, TaskStatus seen);

}  // namespace es::orchestrator
