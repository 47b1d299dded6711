#pragma once
// Waiting tasks: tasks that need a node, or the confirmation of the node that they were created
// for. They are grouped; what the scheduler finds out about one task applies to its whole group.

#include <compare>
#include <map>
#include <set>
#include <utility>

#include "core/base/id.h"
#include "core/model/meta.h"
#include "core/model/task.h"
#include "core/model/task_devices.h"
#include "core/model/task_volumes.h"

namespace es::state {

struct TaskGroup {
  ServiceId service;
  Version spec_version;
  NodeId node;        // of a task that was created for one node; empty: any
  uint64_t slot = 0;  // only with data or devices: each slot returns to its own node

  auto operator<=>(const TaskGroup&) const = default;
};

inline TaskGroup group_of(const Task& task) {
  return {task.service_id, task.spec_version, task.node_id,
          mounts_data(*task.spec) || has_compose_defaults(*task.spec) || names_devices(*task.spec)
              ? task.slot
              : 0};
}

inline bool needs_node(const Task& task) {
  return task.status.state == TaskState::kPending && task.desired_state <= TaskState::kComplete;
}

using WaitingTasks = std::map<TaskGroup, std::set<TaskId>>;  // no group is empty

// Tasks that an update created to replace others. They may use the resources that these release.
using Successors = std::set<std::pair<ServiceId, TaskId>>;

}  // namespace es::state
