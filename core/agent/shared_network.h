#pragma once
// When the container of a guest may run in the network of its owner
// (docs/internals/design/networks.md#guests). Both are on this node, so the answers need no leader.

#include "core/agent/local_tasks.h"

namespace es::agent {

// Returns the task in whose network the guest can start now; null if there is none.
const LocalTask* find_network_owner(const LocalTasks& tasks, const Task& guest);
// Returns why the task cannot start for lack of an owner; empty if it can. This wait has no limit.
TaskWait wait_for_network_owner(const LocalTasks& tasks, const Task& task);
// Returns true for a guest whose last container belongs to one that has ended or is to stop.
bool has_lost_network_owner(const LocalTasks& tasks, const LocalTask& local);
// Returns true if a guest may have a process in the network of the task.
bool has_running_guest(const LocalTasks& tasks, TaskId owner);

}  // namespace es::agent
