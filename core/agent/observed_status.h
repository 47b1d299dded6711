#pragma once
// The rules by which the agent changes the status that it has observed for a task.

#include <string>

#include "core/agent/local_task.h"
#include "core/ports/runtime.h"

namespace es::agent {

// Sets the status, and marks it for the next report. The state never goes back, but the message may
// change within a state.
void update_status(WallTime wall, LocalTask& local, TaskState state, std::string message,
                   std::string err = {}, TaskReason reason = TaskReason::kNone);

// Sets the terminal status of a task whose container has exited. `was_stopped`: the agent has asked
// the runtime to stop it. `is_restart`: a client has asked for that.
void record_exit(WallTime wall, LocalTask& local, const ports::ContainerExited& exit,
                 bool was_stopped, bool is_restart);

// Takes over `logged`, the status in the tables, if it says that the task has ended.
void adopt_terminal_status(LocalTask& local, const TaskStatus& logged);
// Marks the task as interrupted if the tables say that it has run, but this node does not know it.
void adopt_earlier_run(WallTime wall, LocalTask& local);

}  // namespace es::agent
