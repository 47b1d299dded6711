#pragma once
// Writers to shared storage that may outlive the daemon of their node
// (docs/internals/design/volumes.md#shared-storage).

#include "core/model/node.h"
#include "core/model/task_volumes.h"

namespace es::orchestrator {

// Returns true if no successor of the task may start while its node is down. The node has not promised to
// end the task, because no other node could have replaced it then.
inline bool may_write_unseen(const Task& task, const Node& node) {
  return task.is_unfenced && !is_terminal(task.status.state) && is_stateful(task) &&
         task.connectivity != Connectivity::kFenced && !node.is_shut_down;
}

}  // namespace es::orchestrator
