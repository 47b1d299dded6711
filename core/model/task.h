#pragma once
// Task: one run of a service's template on one node. When it ends, a new task takes its slot.
// Its node starts another container for the same task only after a reboot, and without a leader.

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/shared.h"
#include "core/base/time.h"
#include "core/model/endpoint.h"
#include "core/model/meta.h"
#include "core/model/network.h"
#include "core/model/stack.h"
#include "core/model/task_spec.h"
#include "core/model/task_wait.h"

namespace es {

// Swarm's states with Swarm's numbers. The observed state of a task never decreases.
enum class TaskState : uint16_t {
  kNew = 0,
  kPending = 64,     // waits for a node
  kAssigned = 192,   // has a node
  kAccepted = 256,   // the agent admitted it
  kPreparing = 320,  // image, root file system
  kReady = 384,      // could start at once
  kStarting = 448,
  kRunning = 512,
  kComplete = 576,  // exited with 0
  kShutdown = 640,  // stopped on request
  kFailed = 704,    // exited with an error, or could not start
  kRejected = 768,  // refused before starting
  kRemove = 800,    // desired only: stop and delete the task
  kOrphaned = 832,  // its node has been gone for too long
};
constexpr auto enum_names(TaskState) {
  using enum TaskState;
  return std::array{EnumName{kNew, "new"},
                    EnumName{kPending, "pending"},
                    EnumName{kAssigned, "assigned"},
                    EnumName{kAccepted, "accepted"},
                    EnumName{kPreparing, "preparing"},
                    EnumName{kReady, "ready"},
                    EnumName{kStarting, "starting"},
                    EnumName{kRunning, "running"},
                    EnumName{kComplete, "complete"},
                    EnumName{kShutdown, "shutdown"},
                    EnumName{kFailed, "failed"},
                    EnumName{kRejected, "rejected"},
                    EnumName{kRemove, "remove"},
                    EnumName{kOrphaned, "orphaned"}};
}

// The task will never run again.
constexpr bool is_terminal(TaskState state) { return state > TaskState::kRunning; }

// A container is stateful if it can write to a volume that holds_state(), or to a directory of its
// node. Only the node knows this: the image may declare volumes, and a bind mount may be a file.
enum class Storage : uint8_t { kUnknown = 0, kStateless = 1, kStateful = 2 };
constexpr auto enum_names(Storage) {
  using enum Storage;
  return std::array{EnumName{kUnknown, "unknown"}, EnumName{kStateless, "stateless"},
                    EnumName{kStateful, "stateful"}};
}

struct ContainerStatus {
  std::string container_id;
  int64_t pid = 0;
  int64_t exit_code = 0;
  bool oom_killed = false;
  // Also kHealthy without a check. A running task is kStarting again if its node has started a new
  // container for it after a reboot.
  HealthState health = HealthState::kHealthy;
  Storage storage = Storage::kUnknown;
  bool has_kept_volumes = false;  // its slot has anonymous volumes on this node
  bool has_health_check = false;  // from its service or its image
  // The container has ended, and has changed no file of its data. Only with Task::checks_data.
  bool is_data_unchanged = false;

  static constexpr auto kFields = field_list(
      field(1, "ContainerID", &ContainerStatus::container_id),
      field(2, "PID", &ContainerStatus::pid), field(3, "ExitCode", &ContainerStatus::exit_code),
      field(4, "OOMKilled", &ContainerStatus::oom_killed),
      field(5, "Health", &ContainerStatus::health), field(6, "Storage", &ContainerStatus::storage),
      field(7, "KeptVolumes", &ContainerStatus::has_kept_volumes),
      field(8, "HealthCheck", &ContainerStatus::has_health_check),
      field(9, "DataUnchanged", &ContainerStatus::is_data_unchanged, since(12)));
  bool operator==(const ContainerStatus&) const = default;
};

struct Restarts {
  // Failures in a row in the task's slot, each soon after a start, before the present container.
  // The restart delay grows with it (core/model/restart_policy.h). 0 again after a long run.
  uint64_t failure_streak = 0;
  // How often the task's node has applied the restart policy itself, because it had no leader.
  uint64_t local_count = 0;
  std::string last_error;  // of the container before the last of these restarts, if it failed

  static constexpr auto kFields = field_list(field(1, "FailureStreak", &Restarts::failure_streak),
                                             field(2, "LocalCount", &Restarts::local_count),
                                             field(3, "LastError", &Restarts::last_error));
  bool operator==(const Restarts&) const = default;
};

// Why a task has its status, for the cases on which code depends. The texts of a status are only for
// people.
enum class TaskReason : uint8_t {
  kNone = 0,
  kAdmission = 1,         // its node had no room for it, which is not the task's fault
  kEvicted = 2,           // its node no longer meets its constraints or reservations
  kRestartRequested = 3,  // `docker restart` has ended it
  kNodeShutdown = 4,      // its container was stopped for a reboot
  kVolume = 5,            // it is pending because of where its volumes are
  kNodePressure = 6,      // its node has ended it for lack of disk space, a disk or a volume
  kNodeMemory = 7,        // its node or the kernel has ended it, because the board lacked memory
  kNoRoom = 8,       // it is pending only because no possible node has room for its reservations
  kAwaitsMoves = 9,  // it is pending while other tasks move to make room for it
};
constexpr auto enum_names(TaskReason) {
  using enum TaskReason;
  return std::array{EnumName{kNone, "none"},
                    EnumName{kAdmission, "admission"},
                    EnumName{kEvicted, "evicted"},
                    EnumName{kRestartRequested, "restart-requested"},
                    EnumName{kNodeShutdown, "node-shutdown"},
                    EnumName{kVolume, "volume"},
                    EnumName{kNodePressure, "node-pressure"},
                    EnumName{kNodeMemory, "node-memory"},
                    EnumName{kNoRoom, "no-room"},
                    EnumName{kAwaitsMoves, "awaits-moves"}};
}

// Returns true if the task was ended because its board lacked something.
constexpr bool is_node_pressure(TaskReason reason) {
  return reason == TaskReason::kNodePressure || reason == TaskReason::kNodeMemory;
}

struct TaskStatus {
  WallTime timestamp;  // of the node that observed it
  TaskState state = TaskState::kNew;
  TaskReason reason = TaskReason::kNone;
  std::string message;  // "started", "preparing"; a pending reason
  std::string err;      // why it failed, in one sentence
  ContainerStatus container;
  Restarts restarts = {};
  // The command that the scheduler recommends for a pending task; empty if it recommends none. Few
  // tasks have one, and an empty Shared is smaller than an empty string.
  Shared<std::string> advice = {};
  Shared<TaskWait> wait = {};

  static constexpr auto kFields = field_list(
      field(1, "Timestamp", &TaskStatus::timestamp), field(2, "State", &TaskStatus::state),
      field(3, "Message", &TaskStatus::message), field(4, "Err", &TaskStatus::err),
      field(5, "ContainerStatus", &TaskStatus::container),
      field(6, "Restarts", &TaskStatus::restarts), field(7, "Advice", &TaskStatus::advice),
      field(8, "Reason", &TaskStatus::reason), field(9, "Wait", &TaskStatus::wait));
  bool operator==(const TaskStatus&) const = default;
};

// The task has run, and its node is about to start a new container for it, as after a reboot. The
// state stays `running`, because it never decreases.
inline bool is_interrupted(const TaskStatus& status) {
  return status.state == TaskState::kRunning && status.container.pid == 0 &&
         status.container.health == HealthState::kStarting;
}

// The task has run before, but its present container has no verdict of its health check yet.
inline bool is_starting_again(const TaskStatus& status) {
  return status.state == TaskState::kRunning && status.container.health == HealthState::kStarting;
}

// A container with a health check already runs while its task is starting.
inline bool container_runs(const TaskStatus& status) {
  return (status.state == TaskState::kRunning && !is_interrupted(status)) ||
         (status.state == TaskState::kStarting && status.container.pid != 0);
}

// The health check has failed. Unless it is advisory, the agent stops the task.
inline bool is_unhealthy(const TaskStatus& status) {
  return status.container.health == HealthState::kUnhealthy;
}

inline bool is_serving(const TaskStatus& status) {
  return status.state == TaskState::kRunning && status.container.health == HealthState::kHealthy;
}

// Whether a task was shut down only because its node is down
// (docs/internals/design/tasks.md#lost-nodes).
enum class Connectivity : uint8_t {
  kConnected = 0,
  // Its desired state is `shutdown`, but its node leaves it running until the leader has decided.
  // The leader may then resume it: this is the only case in which a desired state decreases.
  kDisconnected = 1,
  kReconnected = 2,  // its node has reported on it again, so the decision is due
  kFenced = 3,       // its volume was abandoned; other nodes no longer route to it
};
constexpr auto enum_names(Connectivity) {
  using enum Connectivity;
  return std::array{EnumName{kConnected, "connected"}, EnumName{kDisconnected, "disconnected"},
                    EnumName{kReconnected, "reconnected"}, EnumName{kFenced, "fenced"}};
}

// With this label, the tasks of a service get the layers of their images as plain directories.
constexpr const char* kUnpackedLabel = "edgeswarm.image.unpacked";

struct Task {
  TaskId id;
  Meta meta;
  Shared<TaskSpec> spec;
  Version spec_version;  // of the service when the task was created
  ServiceId service_id;
  std::string service_name;  // at the creation of the task
  // From 1; 0 for tasks of a global service, which have a fixed node instead
  uint64_t slot = 0;
  NodeId node_id;  // empty until assigned
  TaskStatus status;
  TaskState desired_state = TaskState::kNew;
  std::optional<uint64_t> job_iteration;  // only for tasks of a job
  uint64_t attempt = 0;  // restarts so far in its slot and spec version, without drains
  Duration start_delay;  // with desired state ready: how long to wait before it may run
  std::vector<NetworkAddress> addresses;  // set together with the node
  std::vector<PublishedPort> host_ports;  // published on its node, exclusively
  // Only in assignments, and only if placeholders of the spec read them (core/model/placeholders.h)
  Labels service_labels;
  Connectivity connectivity = Connectivity::kConnected;
  // The node that ran the slot until it went down, and that should get it back; empty: none
  NodeId home_node;
  // For a task that moves its slot to another node: the task that stops when this one serves
  TaskId replaces;
  // Only in assignments: the dependency for which no container may start yet; empty: it may
  Shared<TaskWait> waits_for = {};
  // Only in assignments, with `waits_for`: a task with this specification has run before.
  bool has_spec_run = false;
  // The task was shut down because its service was stopped, or had ended before a deploy or `stack
  // start`. It gets a successor when the service may run, whatever its restart policy says.
  bool is_suspended = false;
  // When its first container ends, its node finds out whether that has changed a file of its data.
  bool checks_data = false;
  // The missing sources of bind mounts that its node creates, with commas; only for messages.
  Shared<std::string> created_paths = {};
  // Only in assignments: the floating address follows its service.
  bool is_followed = false;
  // A restore has found the task with another specification than the backup has. Its board runs and
  // restarts it from its own record. The `spec` in the tables is the service's, and no board gets it.
  bool is_held = false;
  // Only in assignments: its service has one replica, so no other task may write to its shared storage.
  bool is_only_replica = false;
  bool is_unpacked = false;  // Its service had kUnpackedLabel when the task was created.
  // The task runs its slot's earlier version, because no node takes one with this `spec_version`.
  std::optional<Version> stands_in_for = {};
  // Only in the tables: it writes to shared storage, and its node has reported that it would not end the
  // task by itself. So no successor may start while that node is down.
  bool is_unfenced = false;

  bool may_resume() const {
    return connectivity == Connectivity::kDisconnected ||
           connectivity == Connectivity::kReconnected;
  }

  static constexpr auto kFields = field_list(
      field(1, "ID", &Task::id), field(2, "Meta", &Task::meta), field(3, "Spec", &Task::spec),
      field(4, "SpecVersion", &Task::spec_version), field(5, "ServiceID", &Task::service_id),
      field(6, "ServiceName", &Task::service_name), field(7, "Slot", &Task::slot),
      field(8, "NodeID", &Task::node_id), field(9, "Status", &Task::status),
      field(10, "DesiredState", &Task::desired_state),
      field(11, "JobIteration", &Task::job_iteration), field(12, "Attempt", &Task::attempt),
      field(13, "StartDelay", &Task::start_delay),
      field(14, "ServiceLabels", &Task::service_labels), field(15, "Addresses", &Task::addresses),
      field(16, "HostPorts", &Task::host_ports), field(17, "Connectivity", &Task::connectivity),
      field(18, "HomeNodeID", &Task::home_node), field(19, "Replaces", &Task::replaces),
      field(25, "SpecHasRun", &Task::has_spec_run), field(26, "WaitsFor", &Task::waits_for),
      field(27, "Suspended", &Task::is_suspended), field(28, "CreatedPaths", &Task::created_paths),
      field(29, "ChecksData", &Task::checks_data, since(12)),
      field(30, "Followed", &Task::is_followed, since(12)),
      field(31, "Held", &Task::is_held, since(13)),
      field(32, "OnlyReplica", &Task::is_only_replica, since(13)),
      field(33, "Unpacked", &Task::is_unpacked, since(13)),
      field(35, "StandsInFor", &Task::stands_in_for, since(13)),
      field(36, "Unfenced", &Task::is_unfenced, since(14)));
  bool operator==(const Task&) const = default;
};

// Orders tasks by age. A task that is not committed yet is the newest.
inline uint64_t creation_index(const Task& task) {
  return task.meta.created_index == 0 ? UINT64_MAX : task.meta.created_index;
}

inline bool has_advisory_health(const Task& task) {
  const Labels& labels = task.spec->container.labels;
  return !labels.empty() && label_value(labels, kUnhealthyLabel) == "report";
}

// Returns true if the task is being stopped because of its health check. `status`: its own, or a
// newer one.
inline bool is_stopped_as_unhealthy(const Task& task, const TaskStatus& status) {
  return is_unhealthy(status) && !has_advisory_health(task);
}

// Returns true if sending a client to the task is better than refusing it. A task that the user has
// removed gets no more traffic.
inline bool may_answer(const Task& task, const TaskStatus& status) {
  return task.desired_state <= TaskState::kShutdown && container_runs(status) &&
         (is_serving(status) || has_advisory_health(task));
}

}  // namespace es
