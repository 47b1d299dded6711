#pragma once
// LocalTasks: the tasks of this node, and the containers that have outlived their tasks. It answers
// which resources, volumes and devices they hold together. TaskController changes it.

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/agent/local_task.h"
#include "core/model/limits.h"
#include "core/ports/runtime.h"

namespace es::agent {

// The agent rejects tasks above this number. It must not be below the scheduler's limit.
constexpr size_t kMaxTasks = kMaxTasksPerNode;

// A container whose task was forgotten before the container had ended. If the container was found
// without a record, its reservations, volumes and devices are unknown.
struct TerminatingContainer {
  Resources reservations = {};
  std::optional<std::vector<std::string>> volumes = {};
  // Set while a container without a record is left running, because the node may have lost its
  // store and still be assigned the task.
  std::optional<ports::ContainerStarted> unclaimed = {};
  DeviceList devices = {};    // known if `volumes` is
  TaskId network_owner = {};  // only for a guest
};

struct LocalTasks {
  std::map<TaskId, LocalTask> assigned;
  // These containers count against kMaxTasks, too. At a start, there may be as many as the runtime
  // can hold.
  std::map<TaskId, TerminatingContainer> terminating;

  // Returns why the task does not fit beside the others into `offer`; nothing if it fits.
  std::optional<std::string> admission_error(const Task& task, const Resources& offer) const;
  // Returns true if a container may have the volume open. `only_if_stopping` ignores the containers
  // that are meant to keep running.
  bool has_open(const std::string& volume, bool only_if_stopping) const;
  // Returns the first of `wanted` that a container holds exclusively; null if all are free.
  const DeviceMapping* taken_device(const DeviceInventory& present, const DeviceList& wanted) const;
  // Returns true if the leader was lost in an update, after it had told this node to stop the old
  // task of the slot, and that task has ended.
  bool has_only_stopped_predecessors(const LocalTask& local) const;
  // Returns true if a container runs that was found without a record.
  bool has_unclaimed() const;
  // Returns true if any container of this node still has a process.
  bool has_processes() const;
};

}  // namespace es::agent
