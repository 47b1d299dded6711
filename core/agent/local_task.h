#pragma once
// LocalTask: what the agent knows about a task, and the record that survives a power cut.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/agent/address_wait.h"
#include "core/agent/preparation_message.h"
#include "core/base/fields.h"
#include "core/base/time.h"
#include "core/model/host_path.h"
#include "core/model/task.h"
#include "core/model/task_devices.h"

namespace es::agent {

// State of the task's container. In all states except kNone and kGone, it owns something on the
// node: a mount, a process, a bundle.
enum class ContainerPhase : uint8_t {
  kNone,       // nothing exists yet
  kPreparing,  // the image is looked up, the root file system is being mounted
  kPrepared,   // can start at once
  kStarting,   // the runtime was asked to start it
  kRunning,
  kStopping,  // the runtime was asked to stop it
  kExited,    // its files still exist
  kGone,      // nothing is left
};

constexpr bool owns_process(ContainerPhase container) {
  return container == ContainerPhase::kStarting || container == ContainerPhase::kRunning ||
         container == ContainerPhase::kStopping;
}

// A job's task has the desired state `complete`, and runs until then.
inline bool wants_to_run(const Task& task) { return task.desired_state <= TaskState::kComplete; }

// Returns false for a task that is only to be ready.
inline bool is_desired_to_work(const Task& task) {
  return task.desired_state == TaskState::kRunning || task.desired_state == TaskState::kComplete;
}

// The container in whose network that of a guest was started. A task may get further containers, each
// with a new network, so its ID is not enough.
struct NetworkOwner {
  TaskId task = {};
  int64_t pid = 0;

  static constexpr auto kFields =
      field_list(field(1, "Task", &NetworkOwner::task), field(2, "PID", &NetworkOwner::pid));
  bool operator==(const NetworkOwner&) const = default;
};

// On disk under the key "task/<id>".
struct TaskRecord {
  Task task;                        // as last assigned
  TaskStatus status;                // as last observed
  uint64_t device_fingerprint = 0;  // see TaskDevices
  NetworkOwner network_owner = {};

  static constexpr auto kFields =
      field_list(field(1, "Task", &TaskRecord::task), field(2, "Status", &TaskRecord::status),
                 field(3, "DeviceFingerprint", &TaskRecord::device_fingerprint),
                 field(4, "NetworkOwner", &TaskRecord::network_owner));
};

struct TaskDevices {
  DeviceList named;
  // NodeDevices::fingerprint() at the start of the container. 0 for a task that runs only once, and
  // when it is decided what the container's end means; until then, the end is not reported.
  uint64_t fingerprint = 0;
  bool were_absent = false;   // one was missing while the container ran
  bool are_replaced = false;  // all are there, but not as the container has them
  Instant kill_at = kNever;
  Instant report_at = kNever;
};

struct LocalTask {
  Task task;
  TaskStatus status;
  ContainerPhase container = ContainerPhase::kNone;
  bool reported = false;         // a leader acknowledged `status`
  uint64_t report_sequence = 0;  // of the unacknowledged report with `status`; 0: none
  // `status` was read from the disk, and the task has not been observed since. It is not reported,
  // because a state from before this boot is not an observation.
  bool is_restored = false;
  // Set if the log says that the task has ended, but this node did not know it. The task ends with
  // this status, whatever happens here.
  std::optional<TaskStatus> logged_terminal_status;

  std::vector<std::string>
      volumes;  // that it mounts by name, and the anonymous ones that its slot keeps
  std::vector<BindSource> bind_sources;
  bool is_adopted = false;  // an earlier daemon has started its container
  // Its record says that it runs, but this daemon has found no process of it. A container without a
  // record may be its successor.
  bool may_be_replaced = false;
  bool is_stopped_by_shutdown = false;
  bool is_restart_requested = false;  // for its present container
  std::string eviction_reason;        // why its present container is being killed; empty: it is not
  // This is valid while there is an `eviction_reason`.
  bool is_evicted_for_memory = false;
  // The timers of core/agent/local_restart.h
  Instant waiting_since = kNever;
  Instant stable_at = kNever;
  std::vector<Instant> restarted_at;  // only for a policy with a window

  Instant held_until = {};  // A held task gets its next container at this time.

  // See limit_dependency_wait().
  Instant dependency_deadline = kNever;
  bool ignores_dependencies = false;

  PreparationMessage preparation = {};
  TaskDevices devices = {};
  AddressWait address = {};
  NetworkOwner network_owner = {};  // of its last container; only for a guest

  // Call this when `status` is a new observation.
  void mark_unreported() {
    is_restored = false;
    reported = false;
    report_sequence = 0;
  }
};

// Returns true if the task has run, and has no container here any more. `logged` is its status in
// the tables. A state that was stored earlier, there or here, is not an observation of the present.
inline bool has_ended_in_reboot(const LocalTask& local, const TaskStatus& logged) {
  if (local.container != ContainerPhase::kNone || !wants_to_run(local.task)) return false;
  if (is_terminal(logged.state) || is_terminal(local.status.state)) return false;
  return local.status.state == TaskState::kRunning || logged.state == TaskState::kRunning ||
         container_runs(logged);
}

}  // namespace es::agent
