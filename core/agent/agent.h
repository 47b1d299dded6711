#pragma once
// Agent: manages the tasks on its node. It receives the tasks to run (assignments), accepts only as
// many as the node's resources allow, and reports their states. After a reboot, it starts a new
// container for each task that is still assigned, except for jobs and tasks with the restart
// condition `none`, which fail. Without a leader, it applies the restart policy itself.
//
// Pure: it receives the time and returns effects. Owned by core/node.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/agent/effects.h"
#include "core/agent/health_checks.h"
#include "core/agent/local_endpoints.h"
#include "core/agent/local_task.h"
#include "core/agent/network_cache.h"
#include "core/agent/node_devices.h"
#include "core/agent/node_images.h"
#include "core/agent/node_volumes.h"
#include "core/agent/secret_store.h"
#include "core/agent/spec_pool.h"
#include "core/base/time.h"
#include "core/model/limits.h"
#include "core/model/node.h"
#include "core/wire/session.h"

namespace es::agent {

// The agent waits this long for a leader before it starts containers by itself. After a reboot, its
// tasks may run elsewhere by now. It must exceed an election and the time to open a session;
// without a leader, it adds to the downtime of every task.
constexpr Duration kOfflineDelay = seconds(3);
// After a daemon restart that left containers running, the agent waits this long for a leader
// before it applies the saved network state. The kernel still has the earlier daemon's rules, which
// may be newer than the disk, so this is far above kOfflineDelay.
constexpr Duration kOfflineNetworkDelay = seconds(30);

// When the board shuts down, the leader has this long to take its tasks out of the balancers. Must
// exceed a transfer of leadership, a new session and a write to the log.
constexpr Duration kMaxDrainTime = seconds(2);
// Other nodes learn this when this one does, and then need some milliseconds for their rules.
constexpr Duration kDrainDelay = milliseconds(250);
// How long a state before `running` may stay unreported, so that a quick start is one log entry
// (docs/decisions/0001). Clients see these states later by at most this much.
constexpr Duration kReportDelay = milliseconds(100);

// The agent rejects tasks above this number. It must not be below the scheduler's limit.
constexpr size_t kMaxTasks = kMaxTasksPerNode;

// Limit for the tasks in one report, so that it fits into a frame even with the longest texts. A
// node may know more tasks if most of them have ended.
constexpr size_t kMaxObservations = 1'000;

// Limit for the memory of a complete set that is still arriving. Above it, the tasks that have
// arrived are accepted before the others. It is far above the dispatcher's window, so that ordinary
// sets apply at once.
constexpr size_t kMaxPartialSetBytes = 16u << 20;
// A complete set with more tasks is malformed. Must exceed state::kMaxRows (core/state/bounds.h).
constexpr size_t kMaxTasksInSet = 100'000;

class Agent {
 public:
  // `node` says how much tasks may reserve in total, and the host name that tasks in the node's
  // network see.
  explicit Agent(NodeDescription node, NodeId self = {})
      : node_(std::move(node)), endpoints_(self) {}

  // Call this once, before anything else, with the records of an earlier run and the containers
  // that were found.
  void restore(Instant now, WallTime wall, std::vector<TaskRecord> records,
               const std::vector<ports::AdoptedContainer>& containers);
  // Restores the saved network state. Call this once, after restore().
  void restore_network(Instant now, std::vector<NetworkRecord> records);
  // Restores the saved secrets and configs. Call this once, before the first tick().
  void restore_files(std::vector<StoredFile> records) { files_.restore(std::move(records)); }

  void set_description(NodeDescription node) { node_ = std::move(node); }

  // Takes all named volumes of this node.
  void set_volumes(std::vector<VolumeSummary> all) { volumes_.set_inventory(std::move(all)); }
  NodeVolumes& volumes() { return volumes_; }
  const NodeVolumes& volumes() const { return volumes_; }
  // The result of WatchDevices, and each later change.
  void set_devices(DeviceScan scan) { devices_.set_scan(std::move(scan)); }
  // See NodeImages.
  void set_images(std::vector<StoredImage> all) { images_.set_stored(std::move(all)); }
  bool is_reporting_images() const { return session_ != 0 && images_.awaits_leader(); }
  void image_copied(Instant now, const Status& status) { images_.copied(now, status, effects_); }

  // While the board shuts down, no container starts, and all stop once they get no more traffic.
  // This does not end their tasks: these start again after the boot, or after a call with false.
  void set_shutting_down(Instant now, bool is_requested);
  bool is_shutting_down() const { return shutdown_.stop_at != kNever; }
  // Returns true if the board shuts down, and no container is left.
  bool is_shut_down() const;

  // A leader opened a session. Everything that it has not acknowledged is reported again.
  void session_opened(uint64_t session);
  void session_closed();

  // Applies a message of assignments; ignores those of other sessions. Returns false if an earlier
  // message is missing, or if a complete set exceeds kMaxTasksInSet. The session must then be
  // opened again.
  [[nodiscard]] bool assign(WallTime wall, const wire::Assignments& assignments);
  void acknowledged(const wire::StatusAck& ack);
  // Pre: a session is open.
  wire::AssignmentsAck assignments_ack() const { return {session_, assignment_sequence_}; }
  bool waits_for_assignments() const { return session_ != 0 && assignment_sequence_ == 0; }
  wire::SessionCheck session_check() const {
    return {session_, reports_.sequence, assignment_sequence_};
  }
  // Returns false if the leader's view of the session shows that a message was lost.
  bool is_in_sync(const wire::SessionState& state) const {
    return state.session == session_ && state.assignment_sequence <= assignment_sequence_ &&
           !state.reports_missing;
  }

  // Sets the status message of a task that is being prepared, after a delay (PreparationMessage).
  void preparing(Instant now, TaskId task, const std::string& message);
  // The results of MountImage, of StartContainer and StopContainer, and of ProbeContainer.
  void prepared(WallTime wall, TaskId task, Result<Prepared> outcome);
  void container_event(WallTime wall, TaskId task, const ports::ContainerEvent& event);
  void probed(Instant now, WallTime wall, TaskId task, Probe probe);

  // When the task's running container ends, the task is replaced, whatever its restart policy says.
  // A restart of the daemon forgets the request.
  void request_restart(TaskId task);

  // Does everything that is due. Returns when to call it again.
  Instant tick(Instant now, WallTime wall);

  // The node leaves its cluster. Stops and forgets all tasks.
  void stop_all(WallTime wall);

  // Returns what to report now in the open session, if anything. A report has a limited size, so
  // call this until it returns nothing. Steps before `running` wait for kReportDelay, so that a
  // quick start is one write in the log and not five. States that others wait for (running, an end,
  // or ready if only ready is desired) are reported at once, together with the rest. The end of a
  // task is not reported while `is_unsaved` says that its record is not on disk yet: after a power
  // failure, a task that was shown as complete would run again.
  using IsUnsaved = std::function<bool(TaskId)>;
  std::optional<wire::StatusReport> take_report(Instant now, const IsUnsaved& is_unsaved);
  // When take_report() will return something if nothing happens before.
  Instant report_due() const { return reports_.due; }
  std::vector<Effect> take_effects() { return std::exchange(effects_, {}); }

  const std::map<TaskId, LocalTask>& tasks() const { return tasks_; }
  const HealthChecks& health_checks() const { return health_; }
  const SecretStore& files() const { return files_; }

 private:
  // A container whose task was forgotten before it had ended. Of one that was found without a
  // record, nothing is known.
  struct Terminating {
    Resources reservations = {};
    std::optional<std::vector<std::string>> volumes = {};
    // Set while such a container is left running, because the node may have lost its store and
    // still be assigned the task.
    std::optional<ports::ContainerStarted> unclaimed = {};
    DeviceList devices = {};  // known if `volumes` is
  };
  // A complete set that is still arriving.
  struct PartialSet {
    std::set<TaskId> ids;
    std::vector<Task> tasks;  // not accepted yet, in order of arrival
    size_t bytes = 0;         // an upper bound for their size
  };
  // From the end of a session until the complete set of the next one.
  struct Offline {
    Instant at = kNever;          // when the agent begins to act by itself
    bool is_active = false;       // that time has come
    Instant network_at = kNever;  // when it applies the saved network state
  };
  struct Reports {
    uint64_t sequence = 0;  // of the last one in this session
    Instant due = kNever;   // see report_due()
  };
  struct Shutdown {
    Instant stop_at = kNever;  // of the containers; kNever: the board stays on
    bool is_stopping = false;  // that time has come
  };

  // A leader has opened a session, but has not sent all tasks of this node yet.
  bool awaits_complete_set() const { return session_ != 0 && !has_complete_set_; }
  // Adds one message to the complete set. Returns false if the set is too large.
  bool collect_set(WallTime wall, const wire::Assignments& part);
  void accept_partial_set(WallTime wall);
  void forget_unassigned();
  void stop_unclaimed(const std::set<TaskId>& except);
  void drop_partial_set();
  void accept(WallTime wall, const Task& task);
  static void adopt_terminal_status(LocalTask& local, const TaskStatus& logged);
  void recover_from_reboot(WallTime wall, LocalTask& local);
  void stop_container(LocalTask& local);
  void reconcile(WallTime wall, LocalTask& local);
  void request_stop(WallTime wall, LocalTask& local);
  void forget(TaskId id);
  void unmount_image(TaskId id);
  void start(WallTime wall, LocalTask& local);
  void on_started(WallTime wall, LocalTask& local, const ports::ContainerStarted& container);
  void adopt_running_status(WallTime wall, LocalTask& local);
  bool interrupt_for_shutdown(WallTime wall, LocalTask& local);
  void on_exited(WallTime wall, LocalTask& local, const ports::ContainerExited& exit);
  void supervise_offline(Instant now, WallTime wall, LocalTask& local, bool is_start_due);
  bool has_only_stopped_predecessors(const LocalTask& local) const;
  Instant advance_shutdown(Instant now);
  bool gets_traffic(TaskId id, bool according_to_leader) const;
  void update_network(std::optional<UpdateNetwork> update);
  void update_endpoints();
  void apply_saved_network();
  bool has_open(const std::string& volume, bool only_if_stopping) const;
  std::optional<std::string> volume_to_wait_for(const LocalTask& local) const;
  std::optional<std::string> dependency_to_wait_for(const LocalTask& local) const;
  std::optional<std::string> device_to_wait_for(const LocalTask& local) const;
  void give_devices(LocalTask& local, ports::ContainerConfig& config);
  Instant supervise_devices(Instant now, WallTime wall, LocalTask& local);
  std::optional<std::string> admission_error(const Task& task) const;
  void update_status(WallTime wall, LocalTask& local, TaskState state, std::string message,
                     std::string err = {});
  void save(const LocalTask& local);
  void log_decision(Literal message, const Task& task, std::string_view reason);

  NodeDescription node_;
  std::map<TaskId, LocalTask> tasks_;
  SpecPool specs_;
  // They count against kMaxTasks together with tasks_. At a start, there may be as many as the
  // runtime can hold.
  std::map<TaskId, Terminating> terminating_;
  std::map<TaskId, Prepared> prepared_;  // root file systems of tasks that wait to start
  std::vector<Effect> effects_;
  uint64_t session_ = 0;  // 0: none is open
  uint64_t assignment_sequence_ = 0;
  bool has_complete_set_ = false;  // the session's complete set has arrived
  PartialSet partial_set_;
  HealthChecks health_;
  SecretStore files_;
  NetworkCache network_;
  LocalEndpoints endpoints_;
  NodeVolumes volumes_;
  NodeImages images_;
  NodeDevices devices_;
  Reports reports_;
  Offline offline_;
  Shutdown shutdown_;
};

}  // namespace es::agent
