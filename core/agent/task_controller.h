#pragma once
// TaskController: takes each task of this node through its states, from the mount of its image to
// the removal of its container (SwarmKit: agent/exec/controller.go). It knows nothing of sessions;
// the Agent tells it which tasks the node has, and when it must act without a leader.

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/agent/effects.h"
#include "core/agent/health_checks.h"
#include "core/agent/local_tasks.h"
#include "core/agent/network_cache.h"
#include "core/agent/node_devices.h"
#include "core/agent/node_volumes.h"
#include "core/agent/secret_store.h"
#include "core/agent/spec_pool.h"
#include "core/model/node.h"

namespace es::agent {

enum class ShutdownPhase : uint8_t {
  kNone,      // the board stays on
  kDraining,  // no container starts, and the running ones wait until they get no more traffic
  kStopping,  // the containers are being stopped
};

class TaskController {
 public:
  // All arguments belong to the Agent, and outlive the controller.
  TaskController(const NodeDescription& node, const SecretStore& files, const NodeVolumes& volumes,
                 const NodeDevices& devices, NetworkCache& network, std::vector<Effect>& effects)
      : node_(node),
        files_(files),
        volumes_(volumes),
        devices_(devices),
        network_(network),
        effects_(effects) {}

  LocalTasks& tasks() { return tasks_; }
  const LocalTasks& tasks() const { return tasks_; }
  SpecPool& specs() { return specs_; }
  HealthChecks& health() { return health_; }
  const HealthChecks& health() const { return health_; }

  // While the node is offline, it decides by itself what a leader would decide.
  void set_offline(bool is_offline) { is_offline_ = is_offline; }
  bool is_offline() const { return is_offline_; }
  void set_floating(const FloatingView& view) { floating_ = view; }
  // ShutdownPhase::kStopping stops all containers without ending their tasks.
  void set_shutdown(ShutdownPhase phase);
  ShutdownPhase shutdown() const { return shutdown_; }

  // Removes everything of a task that is no longer assigned to this node.
  void forget(TaskId id);
  // Forgets all tasks, and stops all unclaimed containers, that are not in `assigned`.
  void forget_all_except(const std::set<TaskId>& assigned);
  // Takes the next step towards the desired state of the task.
  void reconcile(WallTime wall, LocalTask& local);

  // The Agent describes these seven events.
  void stop_for_restart(TaskId id, const std::string& reason);
  void evict(TaskId id, const std::string& reason, bool is_for_memory);
  void preparing(Instant now, TaskId id, const std::string& message);
  void prepared(WallTime wall, TaskId id, Result<Prepared> outcome);
  void container_event(WallTime wall, TaskId id, const ports::ContainerEvent& event);
  void probed(Instant now, WallTime wall, TaskId id, Probe probe);
  void request_restart(TaskId id);

  // Replaces the task's container if its devices have returned or changed. That needs no leader, and is no
  // failure of the task (docs/internals/design/tasks.md#devices). Returns when to call it again.
  Instant supervise_devices(Instant now, WallTime wall, LocalTask& local);
  // Limits the task's wait for the floating address, and replaces its container if that has come too late.
  // Call it after reconcile(). Returns when to call both again.
  Instant supervise_address(Instant now, LocalTask& local);
  // Stops the guests that have lost their owner, and the owners that have waited for their guests.
  // Call it after each change of a container.
  void supervise_guests();
  // Lets no owner wait for its guests any longer. Call it when supervise_guests() will not follow.
  void stop_owners_now();
  // Removes the image and the health state of a container that has ended, so that the task can get a
  // new container.
  void prepare_restart(const LocalTask& local, Literal message, std::string_view reason);
  // Writes the task's record to disk.
  void save(const LocalTask& local);
  // TaskAdmission uses these for a container that an earlier daemon has started, and for a rejection.
  void on_started(WallTime wall, LocalTask& local, const ports::ContainerStarted& container);
  void adopt_running_status(WallTime wall, LocalTask& local);
  void log_decision(Literal message, const Task& task, std::string_view reason);

 private:
  void start_or_wait(WallTime wall, LocalTask& local);
  std::optional<std::string> wait_for_data(const LocalTask& local) const;
  void start(WallTime wall, LocalTask& local);
  void request_stop(WallTime wall, LocalTask& local);
  void stop_container(LocalTask& local);
  void stop_after_guests(TaskId id);
  bool follow_network_owner(WallTime wall, LocalTask& local);
  bool restart_for_address(WallTime wall, LocalTask& local);
  void stop_unclaimed(const std::set<TaskId>& except);
  bool interrupt_for_shutdown(WallTime wall, LocalTask& local);
  void on_exited(WallTime wall, LocalTask& local, const ports::ContainerExited& exit);
  void unmount_image(TaskId id) { effects_.emplace_back(UnmountImage{id}); }

  const NodeDescription& node_;
  const SecretStore& files_;
  const NodeVolumes& volumes_;
  const NodeDevices& devices_;
  NetworkCache& network_;
  std::vector<Effect>& effects_;
  LocalTasks tasks_;
  SpecPool specs_;
  std::map<TaskId, Prepared> prepared_;  // root file systems of tasks that wait to start
  std::set<TaskId> stopping_owners_;     // they get their stop signal when their guests have ended
  HealthChecks health_;
  FloatingView floating_;
  bool is_offline_ = false;
  ShutdownPhase shutdown_ = ShutdownPhase::kNone;
};

}  // namespace es::agent
