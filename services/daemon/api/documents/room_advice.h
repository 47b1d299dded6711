#pragma once
// What `status` says about a task that its node has no room for. It is found at each request, and not
// stored, because it changes with each other task.

#include <string>

#include "services/daemon/api/backends.h"

namespace es::daemon::api {

struct RoomAdvice {
  std::string text;     // continues the task's error; begins with ": " or "; ", or is empty
  std::string command;  // empty if none helps
};

// For a pending task. Gives the amounts that it lacks, and names the tasks that are in the way, or a
// node to which its data can move. Pre: this node is a manager.
RoomAdvice advice_for_pending(const ClusterBackend& cluster, const Task& task);

// The same for a task that has ended because its node, and not its limit, had too little memory.
// Empty for any other task. Pre: this node is a manager.
RoomAdvice advice_for_killed(const ClusterBackend& cluster, const Task& task);

}  // namespace es::daemon::api
