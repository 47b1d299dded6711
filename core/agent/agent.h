#pragma once
// Agent: manages the tasks on its node. It receives the tasks to run (assignments), accepts only as
// many as the node's resources allow, and reports their states. After a reboot, it starts a new
// container for each task that is still assigned, except for jobs and tasks with the restart
// condition `none`, which fail. Without a leader, it applies the restart policy itself.
//
// The Agent connects its parts: AssignmentReceiver and StatusReporter speak with the leader, and
// TaskController runs the tasks. It is pure: it receives the time and returns effects. core/node
// owns it.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/agent/assignment_receiver.h"
#include "core/agent/local_endpoints.h"
#include "core/agent/node_images.h"
#include "core/agent/status_reporter.h"
#include "core/agent/task_admission.h"

namespace es::agent {

// The agent waits this long for a leader before it starts containers by itself. After a reboot, its
// tasks may run elsewhere by now. It must exceed an election and the time to open a session;
// without a leader, it adds to the downtime of every task.
constexpr Duration kOfflineDelay = seconds(3);
// The same when the node has just learned that the cluster was restored. Its tasks are then those of
// a cluster that no longer exists. This must exceed the time to report them and to open a session.
constexpr Duration kOfflineDelayAfterRestore = seconds(30);
// After a daemon restart that left containers running, the agent waits this long for a leader
// before it applies the saved network state. The kernel still has the earlier daemon's rules, which
// may be newer than the disk, so this is far above kOfflineDelay.
constexpr Duration kOfflineNetworkDelay = seconds(30);

// When the board shuts down, the leader has this long to take its tasks out of the balancers. Must
// exceed a transfer of leadership, a new session and a write to the log.
constexpr Duration kMaxDrainTime = seconds(2);
// Other nodes learn this when this one does, and then need some milliseconds for their rules.
constexpr Duration kDrainDelay = milliseconds(250);

class Agent {
 public:
  // `node` says how much tasks may reserve in total, and the host name that tasks in the node's
  // network see.
  explicit Agent(NodeDescription node, NodeId self = {})
      : node_(std::move(node)), endpoints_(self) {}
  Agent(const Agent&) = delete;
  Agent& operator=(const Agent&) = delete;

  // Call this once, before anything else, with the records of an earlier run and the containers
  // that were found.
  void restore(Instant now, WallTime wall, std::vector<TaskRecord> records,
               const std::vector<ports::AdoptedContainer>& containers);
  // Restores the saved network state. Call this once, after restore().
  void restore_network(Instant now, std::vector<NetworkRecord> records);
  // Restores the saved secrets and configs. Call this once, before the first tick().
  void restore_files(std::vector<StoredFile> records) { files_.restore(std::move(records)); }

  void set_description(NodeDescription node) { node_ = std::move(node); }
  // Call tick() after a change.
  void set_floating(const FloatingView& view) { controller_.set_floating(view); }
  DiskFault disk_fault() const { return node_.board.disk_fault; }

  // Takes all volumes of this node, except those that end with their tasks.
  void set_volumes(std::vector<VolumeSummary> all) {
    volumes_.set_inventory(std::move(all));
    for (auto& [id, local] : controller_.tasks().assigned) volumes_.add_kept_volumes(local);
  }
  NodeVolumes& volumes() { return volumes_; }
  const NodeVolumes& volumes() const { return volumes_; }
  // The result of ScanPaths.
  void set_paths(Instant now, HostPaths paths) {
    if (volumes_.paths().set_scan(now, std::move(paths))) volumes_.mark_unreported();
  }
  void pass_changed(Instant now, VolumeMirrorId mirror, const std::optional<Status>& result) {
    volumes_.pass_changed(now, mirror, result, effects_);
  }
  // Returns true if a container has the volume open.
  bool has_open(const std::string& volume) const {
    return controller_.tasks().has_open(volume, false);
  }
  // The result of WatchDevices, and each later change.
  void set_devices(DeviceScan scan) { devices_.set_scan(std::move(scan)); }
  // See NodeImages.
  void set_images(std::vector<StoredImage> all) { images_.set_stored(std::move(all)); }
  bool is_reporting_images() const { return receiver_.session() != 0 && images_.awaits_leader(); }
  void image_copied(Instant now, const Status& status) { images_.copied(now, status, effects_); }

  // While the board shuts down, no container starts, and all stop once they get no more traffic.
  // This does not end their tasks: these start again after the boot, or after a call with false.
  void set_shutting_down(Instant now, bool is_requested);
  bool is_shutting_down() const { return stop_at_ != kNever; }
  // Returns true if the board shuts down, and no container is left.
  bool is_shut_down() const;

  // A leader opened a session. Everything that it has not acknowledged is reported again.
  void session_opened(uint64_t session);
  void session_closed();
  // A manager has announced a restore. Unless the agent acts by itself already, it waits for that one.
  void cluster_restored(Instant now);

  // Applies a message of assignments; ignores those of other sessions. Returns false if an earlier
  // message is missing, or if a complete set exceeds kMaxTasksInSet. The session must then be
  // opened again.
  [[nodiscard]] bool assign(WallTime wall, const wire::Assignments& assignments);
  void acknowledged(const wire::StatusAck& ack);
  // Pre: a session is open.
  wire::AssignmentsAck assignments_ack() const {
    return {receiver_.session(), receiver_.sequence()};
  }
  bool waits_for_assignments() const {
    return receiver_.session() != 0 && receiver_.sequence() == 0;
  }
  wire::SessionCheck session_check() const {
    return {receiver_.session(), reporter_.sequence(), receiver_.sequence()};
  }
  // Returns false if the leader's view of the session shows that a message was lost.
  bool is_in_sync(const wire::SessionState& state) const {
    return state.session == receiver_.session() &&
           state.assignment_sequence <= receiver_.sequence() && !state.reports_missing;
  }

  // Sets the status message of a task that is being prepared, after a delay (PreparationMessage).
  void preparing(Instant now, TaskId task, const std::string& message) {
    controller_.preparing(now, task, message);
  }
  // The results of MountImage, of StartContainer and StopContainer, and of ProbeContainer.
  void prepared(WallTime wall, TaskId task, Result<Prepared> outcome) {
    controller_.prepared(wall, task, std::move(outcome));
  }
  void container_event(WallTime wall, TaskId task, const ports::ContainerEvent& event) {
    if (const auto known = tasks().find(task);
        known != tasks().end() && !known->second.bind_sources.empty())
      volumes_.paths().rescan();
    controller_.container_event(wall, task, event);
  }
  void probed(Instant now, WallTime wall, TaskId task, Probe probe) {
    controller_.probed(now, wall, task, std::move(probe));
  }

  // When the task's running container ends, the task is replaced, whatever its restart policy says.
  // A restart of the daemon forgets the request.
  void request_restart(TaskId task) { controller_.request_restart(task); }

  // Sends the stop signal to the task's container, if it has one. However that ends, the task is started
  // again.
  void stop_for_restart(TaskId task, const std::string& reason) {
    controller_.stop_for_restart(task, reason);
  }

  // Kills the task's container, if it has one. The task fails with `reason`.
  void evict(TaskId task, const std::string& reason, bool is_for_memory = false) {
    controller_.evict(task, reason, is_for_memory);
  }

  // Does everything that is due. Returns when to call it again.
  Instant tick(Instant now, WallTime wall);

  // The node leaves its cluster. Stops and forgets all tasks.
  void stop_all(WallTime wall);
  // The board is fenced. Stops all tasks as for a reboot, so that they keep their anonymous volumes,
  // and leaves the networks. Do not call tick() or set_shutting_down() afterwards.
  void suspend();

  // Returns what to report now in the open session, if anything. A report has a limited size, so
  // call this until it returns nothing. StatusReporter::take() has the rules.
  std::optional<wire::StatusReport> take_report(Instant now, const IsUnsaved& is_unsaved);
  // When take_report() will return something if nothing happens before.
  Instant report_due() const { return reporter_.due(); }
  std::vector<Effect> take_effects() { return std::exchange(effects_, {}); }

  const std::map<TaskId, LocalTask>& tasks() const { return controller_.tasks().assigned; }
  const HealthChecks& health_checks() const { return controller_.health(); }
  const SecretStore& files() const { return files_; }

 private:
  void reset_session(uint64_t session);
  bool collect_set(WallTime wall, const wire::Assignments& part);
  void restart_held(Instant now, WallTime wall, LocalTask& local, Instant start_at);
  void supervise_offline(Instant now, WallTime wall, LocalTask& local, bool is_start_due);
  Instant advance_shutdown(Instant now);
  LocalEndpoints::Traffic traffic_of(TaskId id, LocalEndpoints::Traffic according_to_leader) const;
  void update_network(std::optional<UpdateNetwork> update);
  void update_endpoints();
  void apply_saved_network();

  NodeDescription node_;
  std::vector<Effect> effects_;
  SecretStore files_;
  NetworkCache network_;
  LocalEndpoints endpoints_;
  NodeVolumes volumes_;
  NodeImages images_;
  NodeDevices devices_;
  AssignmentReceiver receiver_;
  StatusReporter reporter_;
  TaskController controller_{node_, files_, volumes_, devices_, network_, effects_};
  TaskAdmission admission_{node_, controller_, effects_};
  // These two times are set from the end of a session until the complete set of the next one.
  Instant offline_at_ = kNever;        // when the agent begins to act by itself
  Instant saved_network_at_ = kNever;  // when the agent applies the saved network state
  Instant stop_at_ = kNever;           // when a shutdown stops the containers
};

}  // namespace es::agent
