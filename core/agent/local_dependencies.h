#pragma once
// Without a leader, a task waits only for the dependencies that its own node runs: nothing is known
// about the others (docs/internals/design/releases.md#dependencies).

#include <map>

#include "core/agent/local_task.h"

namespace es::agent {

// Dependencies order starts, and must not spread an outage. So a task whose specification has run
// before waits only this long.
constexpr Duration kMaxDependencyWait = minutes(2);

// Sets LocalTask::ignores_dependencies when that time has passed. Returns when to call it again.
Instant limit_dependency_wait(Instant now, LocalTask& local);

// Returns for which of `tasks`, those of the node, `task` must wait; empty if for none.
TaskWait local_dependency_to_wait_for(const Task& task, const std::map<TaskId, LocalTask>& tasks);

}  // namespace es::agent
