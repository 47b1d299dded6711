#pragma once
// The restart policy, as a node applies it while it has no leader
// (docs/internals/design/tasks.md#lost-nodes). It cannot create a task, so it starts another
// container for the one that has ended.

#include "core/agent/local_task.h"

namespace es::agent {

// Returns when the task should get its next container if no leader decides otherwise, or kNever:
// a task that has ended, or a successor that waits for its restart delay. Call it after each change
// of the task, because the delay begins with the first call.
Instant next_local_start(Instant now, LocalTask& local);

// Counts the restart of a task that has ended, and takes its status back to before the end.
void count_local_restart(Instant now, WallTime wall, LocalTask& local);

// Marks a task that has run as waiting for a new container (see is_interrupted()).
void interrupt(WallTime wall, LocalTask& local, std::string message);

// Resets the failure streak of a container that has run for kStableRunTime. Returns when to call
// it again.
Instant reset_stable_streak(Instant now, LocalTask& local);

}  // namespace es::agent
