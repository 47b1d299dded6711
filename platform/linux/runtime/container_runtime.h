#pragma once
// ContainerRuntime: implements the Runtime port with crun (or runc) and one shim per task. It runs
// on the thread of its loop, and blocks it only to write a bundle and to start a process (each
// takes well below a millisecond). It can be destroyed at any time: containers and shims keep
// running, and the next runtime adopts them.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/ports/runtime.h"
#include "platform/linux/cgroup/tree.h"
#include "platform/linux/dataplane/path_probe.h"
#include "platform/linux/dataplane/task_network.h"
#include "platform/linux/loop/timer.h"
#include "platform/linux/runtime/bundle.h"
#include "platform/linux/runtime/cgroup_remover.h"
#include "platform/linux/runtime/data_checker.h"
#include "platform/linux/runtime/exec_process.h"
#include "platform/linux/runtime/freezer.h"
#include "platform/linux/runtime/health_prober.h"
#include "platform/linux/runtime/lease_fence.h"
#include "platform/linux/runtime/oci_runtime.h"
#include "platform/linux/runtime/resolv_conf_updater.h"
#include "platform/linux/runtime/runtime_options.h"
#include "platform/linux/runtime/shim_process.h"
#include "platform/linux/runtime/shim_program.h"
#include "platform/linux/runtime/start_queue.h"
#include "platform/linux/volumes/local_volumes.h"

namespace es::runtime {

class RunningContainer;

class ContainerRuntime final : public ports::Runtime {
 public:
  // Errors: kNotFound without crun and runc, kPrecondition without root, kInvalid for a relative
  // directory, kIo.
  static Result<std::unique_ptr<ContainerRuntime>> open(loop::Loop& loop, RuntimeOptions options);
  ~ContainerRuntime() override;

  void set_listener(Listener listener) override { listener_ = std::move(listener); }
  Result<std::vector<ports::AdoptedContainer>> adopt() override;
  void start(ports::ContainerConfig config) override;
  void stop(TaskId task) override;
  void kill(TaskId task) override;
  void probe(TaskId task, std::function<void(Probe)> done) override {
    prober_.probe(task, std::move(done));
  }
  void remove(TaskId task) override;
  void set_volume_aside(const std::string& name, const std::string& new_name,
                        const SetAside& why) override {
    volumes_.set_aside(name, new_name, why);
  }
  void fence_volumes(const ports::VolumeDeadlines& deadlines) override;
  void update_network(const std::vector<wire::NetworkState>& states,
                      const std::vector<wire::NetworkStateId>& removed,
                      wire::NetworkStateScope scope) override;
  void mark_node(NodeId node, bool is_lost, bool may_answer) override {
    network_.mark_node(node, is_lost, may_answer);
  }
  void probe_paths(const std::vector<NodeId>& nodes, bool all_have_tunnels,
                   std::function<void(ProbedPaths)> done) override {
    path_probe_.start(nodes, network_.plan_probe(nodes, all_have_tunnels), std::move(done));
  }
  // The node's private key for encrypted networks.
  void use_tunnel_key(crypto::Secret key) { network_.use_tunnel_key(std::move(key)); }
  const dataplane::TaskNetwork& network() const { return network_; }
  dataplane::TaskNetwork& network() { return network_; }
  volumes::LocalVolumes& volumes() { return volumes_; }
  Freezer& freezer() { return freezer_; }
  const std::string& shim_path() const { return shim_.path(); }

  // The program that creates the containers: "crun" or "runc".
  std::string_view oci_runtime_name() const { return name_of(context_.oci_runtime.kind); }
  // What this host cannot do for containers, one sentence each.
  std::vector<std::string> warnings() const;
  // Where LogReader finds the output of a task, from the task's start to its removal. It may be
  // another directory before the start.
  std::string log_directory(TaskId task) const;
  // Has config.json while the task's container runs.
  std::string bundle_directory(TaskId task) const { return TaskDirectory(options_, task).path(); }
  // Removes the logs on disk of tasks that have no container and are not known. A power cut during
  // a removal leaves such logs.
  void remove_unknown_logs(const std::function<bool(TaskId)>& is_known);

  // --- for clients. Errors: kConflict if the container does not run, kIo.

  // Sends the signal to the container's first process.
  Status signal(TaskId task, int number);
  // Returns the container's standard input or terminal, in non-blocking mode. Errors: also
  // kUnsupported.
  Result<os::FileHandle> open_input(TaskId task) const;
  // Opens a path below /proc/<its first process>, such as "root".
  Result<os::FileHandle> open_proc_file(TaskId task, const char* path) const;
  // Prepares a `docker exec` command. `name` must be unique for each command. The container's
  // config.json is beside the plan's directory.
  Result<ExecPlan> plan_exec(TaskId task, const std::string& name) const;
  ports::ContainerUse use_of(TaskId task) const;
  const cgroup::Tree& cgroups() const { return cgroups_; }
  cgroup::Tree& cgroups() { return cgroups_; }
  const dns::Resolver& resolver() const { return options_.resolver; }

 private:
  ContainerRuntime(loop::Loop& loop, RuntimeOptions options, cgroup::Tree cgroups,
                   const OciRuntime& oci_runtime, ShimProgram shim);

  Result<RunningContainer*> running(TaskId task) const;
  Freezer::Ports freezer_ports();
  void stop_now(TaskId task);
  // See StartQueue::Ports::launch.
  Result<bool> launch(const ports::ContainerConfig& config);
  Result<bool> launch_in_network(const ports::ContainerConfig& config);
  Result<Bundle> prepare_bundle(const ports::ContainerConfig& config, const StopRecord& stop);
  void kill_unwatched(const TaskDirectory& directory, int shim_pid);
  RunningContainer& watch(const TaskDirectory& directory, TaskId task, StopRecord stop,
                          ShimProcess shim);
  void on_container(TaskId task, ports::ContainerEvent event);
  void empty_unused_tmpfs(std::optional<TaskId> ended);
  void clean_up_exited(TaskId task);
  ports::ContainerEvent watch_adopted(const TaskDirectory& directory, TaskId task,
                                      ShimProcess shim);
  ports::ContainerEvent finalize_unwatched(TaskId task);

  loop::Loop& loop_;
  RuntimeOptions options_;
  cgroup::Tree cgroups_;
  ShimProgram shim_;
  BundleContext context_;
  dataplane::TaskNetwork network_;
  ResolvConfUpdater resolv_confs_;
  volumes::LocalVolumes volumes_;
  DataChecker data_checker_{loop_, volumes_.post()};
  Freezer freezer_{freezer_ports()};
  LeaseFence fence_{options_, cgroups_, shim_.path(), volumes_};
  Listener listener_;
  StartQueue starts_;
  // Of the containers that are starting; their seccomp filters are cached under them.
  std::map<TaskId, std::vector<std::string>> capabilities_;
  std::map<TaskId, std::unique_ptr<loop::Timer>> draining_;  // until they get their stop signal
  std::set<TaskId> removing_;  // containers that are removed when they have ended
  std::map<TaskId, std::unique_ptr<RunningContainer>> containers_;  // those with a shim
  HealthProber prober_{loop_, context_, shim_.path(), freezer_};
  dataplane::PathProbe path_probe_{loop_};
  CgroupRemover cgroup_remover_{loop_, cgroups_, options_.log};
};

}  // namespace es::runtime
