#pragma once
// Creates a task from its service.

#include "core/model/service.h"
#include "core/model/task.h"

namespace es::state {

// Returns a pending task with the service's current spec, and without slot, node and desired state.
inline Task new_task_of(const Service& service, TaskId id, WallTime wall) {
  Task task;
  task.id = id;
  task.spec = service.spec.task;
  task.spec_version = service.spec_version;
  task.service_id = service.id;
  task.service_name = service.spec.name;
  task.host_ports = host_ports_of(service.spec);
  task.is_unpacked = service.spec.labels.contains(kUnpackedLabel);
  task.status.timestamp = wall;
  task.status.state = TaskState::kPending;
  task.status.message = "pending task scheduling";
  if (service.job_status) task.job_iteration = service.job_status->iteration.index;
  return task;
}

}  // namespace es::state
