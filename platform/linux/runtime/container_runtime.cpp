#include "platform/linux/runtime/container_runtime.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "core/model/signal_name.h"
#include "platform/linux/dataplane/vpn_support.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/process.h"
#include "platform/linux/os/wall_clock.h"
#include "platform/linux/runtime/api_socket.h"
#include "platform/linux/runtime/capabilities.h"
#include "platform/linux/runtime/child_process.h"
#include "platform/linux/runtime/container_files.h"
#include "platform/linux/runtime/log_space.h"
#include "platform/linux/runtime/owner_files.h"
#include "platform/linux/runtime/running_container.h"

namespace es::runtime {

namespace {

// The runtime identifies processes by pidfds, because PIDs may be reused.
Status check_kernel() {
  if (!os::open_process(getpid()) && errno == ENOSYS)
    return precondition(
        "cannot run containers on this kernel: Linux 5.3 or later is required (pidfd_open)");
  return {};
}

Status check_options(const RuntimeOptions& options) {
  if (options.run_directory.starts_with('/') && options.volumes_directory.starts_with('/') &&
      options.cgroup_parent.starts_with('/'))
    return {};
  return invalid("the directories of the container runtime must be absolute paths");
}

// Returns the name servers to which queries go from the task's own namespace. Those of a shared network
// must take the tunnel of its VPN, even if the servers are the node's.
std::string servers_asked_from_inside(const TaskDirectory& directory) {
  std::string own = os::read_small_file(directory.path() + "/" + kNameServersFile).value_or("");
  if (!own.empty() || !os::exists(directory.path() + "/" + kSharedNetworkFile)) return own;
  for (const char* path : {"/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"}) {
    std::string servers = routable_name_servers(os::read_small_file(path).value_or(""));
    if (!servers.empty()) return servers;
  }
  return {};
}

std::vector<std::string> data_paths_of(const Bundle& bundle) {
  std::vector<std::string> paths;
  for (const BindSource& source : bundle.bind_sources) {
    if (source.may_hold_state) paths.push_back(source.path);
  }
  return paths;
}

}  // namespace

Result<std::unique_ptr<ContainerRuntime>> ContainerRuntime::open(loop::Loop& loop,
                                                                 RuntimeOptions options) {
  ES_CHECK(check_options(options));
  ES_CHECK(check_privileges(os::read_small_file("/proc/self/status").value_or("")));
  ES_CHECK(check_kernel());
  ES_TRY(OciRuntime oci_runtime, find_oci_runtime(options.oci_runtime));
  for (const std::string& path :
       {tasks_directory(options), runtime_state_directory(options), logs_directory(options)}) {
    ES_CHECK(os::make_directories(path, 0711));
  }
  options.log_segment_bytes =
      fitting_segment_bytes(logs_directory(options), kLogSegments, options.log_segment_bytes);
  ES_TRY(ShimProgram shim, ShimProgram::make(options.shim, options.run_directory));
  cgroup::Tree cgroups(cgroup::detect(), options.cgroup_parent);
  ES_CHECK(cgroups.prepare(options.cpu_count));
  options.log.info("using OCI runtime",
                   {{"path", oci_runtime.path}, {"cgroups", describe(cgroups.host())}});
  return std::unique_ptr<ContainerRuntime>(new ContainerRuntime(
      loop, std::move(options), std::move(cgroups), oci_runtime, std::move(shim)));
}

ContainerRuntime::ContainerRuntime(loop::Loop& loop, RuntimeOptions options, cgroup::Tree cgroups,
                                   const OciRuntime& oci_runtime, ShimProgram shim)
    : loop_(loop),
      options_(std::move(options)),
      cgroups_(std::move(cgroups)),
      shim_(std::move(shim)),
      context_(make_bundle_context(options_, cgroups_, oci_runtime)),
      network_(
          loop, networks_directory(options_),
          [this](TaskId task) { return servers_asked_from_inside(TaskDirectory(options_, task)); },
          options_.log.with_component("network"), options_.has_ipv6),
      resolv_confs_(loop, options_.log),
      volumes_(loop, options_.volumes_directory, options_.log, options_.resolver),
      starts_({loop, volumes_,
               [this](const ports::ContainerConfig& config) { return launch(config); },
               [this](TaskId task, std::string reason) {
                 empty_unused_tmpfs(task);
                 listener_(task, ports::ContainerStartFailed{std::move(reason)});
               }}) {}

ContainerRuntime::~ContainerRuntime() = default;

std::vector<std::string> ContainerRuntime::warnings() const {
  std::vector<std::string> sentences = cgroup::controller_warnings(cgroups_.host());
  if (!context_.host_info.recursive_read_only)
    sentences.emplace_back(
        "submounts of a read-only bind mount stay writable: update to Linux 5.12 or later");
  return sentences;
}

void ContainerRuntime::start(ports::ContainerConfig config) {
  // At once, so that a later daemon does not take the exit of an earlier container for this one's.
  if (!containers_.contains(config.task)) TaskDirectory(options_, config.task).reset();
  data_checker_.forget(config.task);
  map_api_sources(options_, config);  // before volumes become bind mounts, too
  for (const Mount& mount : config.mounts) freezer_.volume_opened(volumes::data_name_of(mount));
  starts_.add(std::move(config));
}

Freezer::Ports ContainerRuntime::freezer_ports() {
  const auto state_of = [this](TaskId task) {
    using enum Freezer::ContainerState;
    if (starts_.is_waiting(task)) return kStarting;
    const auto container = containers_.find(task);
    if (container == containers_.end()) return kEnded;
    return container->second->started() ? kRunning : kStarting;
  };
  const auto on_freeze = [this](TaskId task) { prober_.on_freeze(task); };
  const auto process_of = [this](TaskId task) { return containers_.at(task)->pid(); };
  // Frozen tasks wait for the daemon, so the reservations of the others must not slow it down.
  const auto on_any_frozen = [this](bool is_frozen) { cgroups_.yield_cpu(is_frozen); };
  return {loop_, cgroups_, shim_.path(), volumes_, state_of, on_freeze, process_of, on_any_frozen};
}

Result<bool> ContainerRuntime::launch(const ports::ContainerConfig& config) {
  if (containers_.contains(config.task))
    return conflict("the task has been started before, and still runs");
  Result<bool> launched = launch_in_network(config);
  if (launched.ok()) return launched;
  fence_.release(config.task);
  network_.remove(config.task);
  TaskDirectory(options_, config.task).unmount();
  return launched;
}

// Creates or joins the network of the container, and writes its bundle.
Result<Bundle> ContainerRuntime::prepare_bundle(const ports::ContainerConfig& config,
                                                const StopRecord& stop) {
  const TaskDirectory directory(options_, config.task);
  std::string network;
  if (config.network == ports::NetworkMode::kOwn) {
    ES_TRY(network, network_.create(config.task, config.addresses));
  }
  if (config.network != ports::NetworkMode::kGuest) {
    ES_TRY(Bundle bundle, write_bundle(context_, directory, config, stop, network));
    if (!network.empty() && std::ranges::count(bundle.capabilities, "CAP_NET_ADMIN") > 0)
      ES_CHECK(dataplane::prepare_for_vpn(network, config.addresses));
    return bundle;
  }

  const TaskDirectory owner(options_, config.network_owner);
  ES_TRY(const os::FileHandle namespaces, open_proc_file(config.network_owner, "ns"));
  ES_TRY(const OwnerFiles files, OwnerFiles::open(namespaces));
  if (!os::exists(owner.path() + "/" + kSharedNetworkFile))
    ES_CHECK(owner.write(kSharedNetworkFile, "", 0600));
  ports::ContainerConfig guest = config;
  guest.hostname = files.hostname();
  std::ranges::replace(guest.env, "HOSTNAME=" + config.hostname, "HOSTNAME=" + guest.hostname);
  ES_TRY(Bundle bundle,
         write_bundle(context_, directory, guest, stop, network_.path_of(config.network_owner),
                      files.read_only_paths()));
  ES_CHECK(files.mount_in(directory.path()));
  return bundle;
}

Result<bool> ContainerRuntime::launch_in_network(const ports::ContainerConfig& config) {
  if (cgroups_.host().layout == cgroup::Layout::kNone)
    return precondition(std::string(cgroup::no_cgroups_reason()));
  const auto signal = signal_number(config.stop_signal);
  if (!signal) return invalid("invalid signal: " + config.stop_signal);
  const StopRecord stop{*signal, config.stop_grace_period};
  const TaskDirectory directory(options_, config.task);
  ES_CHECK(cgroup_remover_.kill_stale_container(directory));
  prune_logs(logs_directory(options_),
             [&](TaskId task) { return task == config.task || containers_.contains(task); });
  ES_TRY(const Bundle bundle, prepare_bundle(config, stop));
  if (const auto used = volumes_.uses().find(config.task); used != volumes_.uses().end())
    ES_CHECK(directory.write("volumes", write_volumes(used->second), 0600));
  ES_CHECK(fence_.update(config.task));
  ES_TRY(ShimFiles opened, open_shim_files(directory, config.tty));
  std::vector<int> passed;
  for (const os::FileHandle& file : opened.passed) passed.push_back(file.get());
  passed.resize(kShimDnsSocket - kFirstPassedFd, -1);
  passed.push_back(network_.name_server().datagram_socket(config.task));
  ES_TRY(os::FileHandle api_socket, create_api_socket(options_, config, opened.passed.front()));
  passed.push_back(api_socket.get());
  if (config.checks_data) data_checker_.begin(config.task, data_paths_of(bundle));
  const auto pid =
      spawn_child(shim_.path(), shim_command(context_, directory, config, bundle), passed);
  opened.passed.clear();
  os::FileHandle process = pid.ok() ? os::open_process(*pid) : os::FileHandle();
  if (!process) {
    const Error error = pid.ok() ? os::os_error("cannot watch " + directory.path()) : pid.error();
    if (pid.ok()) kill_unwatched(directory, *pid);
    return error;
  }
  capabilities_[config.task] = bundle.capabilities;
  RunningContainer& container = watch(directory, config.task, stop, {*pid, std::move(process)});
  container.serve_api(options_, config.task, std::move(api_socket));
  container.expect_start(std::move(opened.started), options_.start_timeout);
  return !bundle.bind_sources.empty();
}

// The shim cannot be watched, because no descriptor was free. The task counts as failed, so it must
// not run.
void ContainerRuntime::kill_unwatched(const TaskDirectory& directory, int shim_pid) {
  ::kill(-shim_pid, SIGKILL);  // also the OCI runtime, which is in the shim's process group
  waitpid(shim_pid, nullptr, 0);
  cgroups_.kill(directory.name());
}

RunningContainer& ContainerRuntime::watch(const TaskDirectory& directory, TaskId task,
                                          StopRecord stop, ShimProcess shim) {
  auto container = std::make_unique<RunningContainer>(
      loop_, directory, stop, shim.pid, std::move(shim.process),
      [this, task](ports::ContainerEvent event) { on_container(task, std::move(event)); },
      [this, name = directory.name()] { cgroups_.kill(name); });
  resolv_confs_.add(directory);
  return *(containers_[task] = std::move(container));
}

void ContainerRuntime::on_container(TaskId task, ports::ContainerEvent event) {
  const bool last = !std::holds_alternative<ports::ContainerStarted>(event);
  if (const auto capabilities = capabilities_.extract(task)) {
    starts_.finish(task);
    const TaskDirectory directory(options_, task);
    if (!last) context_.seccomp_cache.insert(capabilities.mapped(), directory.runtime_state_path());
    // Each mount of the node slows down the start of every container.
    if (!resolv_confs_.contains(directory)) directory.unmount("/etc");
  }
  cgroups_.update_parents();
  if (last) {
    containers_.erase(task);
    resolv_confs_.remove(TaskDirectory(options_, task));
    draining_.erase(task);
  }
  fence_.explain(task, event);
  if (auto* exited = std::get_if<ports::ContainerExited>(&event)) exited->use = use_of(task);
  const bool removal = last && removing_.erase(task) > 0;
  if (last) empty_unused_tmpfs(task);
  if (last && !removal) clean_up_exited(task);
  if (const auto* exited = std::get_if<ports::ContainerExited>(&event); exited && !removal) {
    return data_checker_.check(task, [this, task, exit = *exited](bool is_unchanged) mutable {
      exit.is_data_unchanged = is_unchanged;
      listener_(task, exit);
    });
  }
  listener_(task, std::move(event));
  if (removal) remove(task);
}

ports::ContainerUse ContainerRuntime::use_of(TaskId task) const {
  const cgroup::Usage usage = cgroups_.usage(task.to_string());
  const cgroup::Memory memory = cgroups_.memory(task.to_string());
  return {memory.used_bytes + memory.swapped_bytes,
          std::max<int64_t>(memory.charged_bytes - memory.used_bytes, 0), usage.max_memory_bytes,
          usage.cpu_ns};
}

// Does nothing if `ended` names a task without volumes.
void ContainerRuntime::empty_unused_tmpfs(std::optional<TaskId> ended) {
  if (ended && !volumes_.uses().contains(*ended)) return;
  std::set<std::string> used;
  for (const auto& [task, names] : volumes_.uses()) {
    if (containers_.contains(task) || starts_.is_waiting(task)) used.insert_range(names);
  }
  volumes_.empty_tmpfs_except(std::move(used));
}

// Ended tasks are kept as task history, those of jobs for years, and the run directory is in
// memory.
void ContainerRuntime::clean_up_exited(TaskId task) {
  const TaskDirectory directory(options_, task);
  fence_.release(task);
  directory.shrink();
  network_.remove(task);
  cgroup_remover_.remove(directory.name());
}

void ContainerRuntime::stop(TaskId task) {
  if (starts_.stop(task)) return;
  if (containers_.contains(task)) {
    const Duration drain_time = network_.drain_time(task);
    if (drain_time == Duration()) return stop_now(task);
    if (draining_.contains(task)) return;
    auto timer = std::make_unique<loop::Timer>(loop_, [this, task] { stop_now(task); });
    timer->after(drain_time);
    draining_.emplace(task, std::move(timer));
  } else if (!os::exists(TaskDirectory(options_, task).path())) {
    cgroup_remover_.remove(task.to_string());  // see kill_stale_container()
  }
}

void ContainerRuntime::kill(TaskId task) {
  const auto found = containers_.find(task);
  if (found != containers_.end()) found->second->signal(SIGKILL);
}

void ContainerRuntime::stop_now(TaskId task) {
  draining_.erase(task);
  const auto found = containers_.find(task);
  if (found != containers_.end()) found->second->stop();
}

void ContainerRuntime::remove(TaskId task) {
  starts_.remove(task);
  const TaskDirectory directory(options_, task);
  if (containers_.contains(task)) {
    removing_.insert(task);
    cgroups_.kill(directory.name());
    return;
  }
  data_checker_.forget(task);
  fence_.release(task);
  directory.remove();
  empty_unused_tmpfs(task);
  volumes_.release(task);
  network_.remove(task);
  cgroup_remover_.remove(directory.name());
}

void ContainerRuntime::fence_volumes(const ports::VolumeDeadlines& deadlines) {
  fence_.set_deadlines(deadlines);
  for (const auto& [task, container] : containers_) {
    const Status fenced = fence_.update(task);
    if (fenced.ok()) continue;
    options_.log.error("killing a task that has no fence",
                       {{"task", task}, {"error", fenced.error()}});
    cgroups_.kill(task.to_string());
  }
}

void ContainerRuntime::update_network(const std::vector<wire::NetworkState>& states,
                                      const std::vector<wire::NetworkStateId>& removed,
                                      wire::NetworkStateScope scope) {
  if (const Status updated = network_.update(states, removed, scope); !updated.ok())
    options_.log.error("cannot apply the network state", {{"error", updated.error()}});
}

void ContainerRuntime::remove_unknown_logs(const std::function<bool(TaskId)>& is_known) {
  for (const TaskId task : tasks_in(options_.disk_log_directory)) {
    const TaskDirectory directory(options_, task);
    if (!is_known(task) && !os::exists(directory.path())) directory.remove();
  }
}

std::string ContainerRuntime::log_directory(TaskId task) const {
  return TaskDirectory(options_, task).log_path();
}

// Docker calls the adoption of an earlier daemon's containers live restore.
Result<std::vector<ports::AdoptedContainer>> ContainerRuntime::adopt() {
  fence_.set_deadlines({});  // they were those of an earlier membership
  std::vector<ports::AdoptedContainer> adopted;
  for (const TaskId task : tasks_in(tasks_directory(options_))) {
    if (containers_.contains(task)) continue;
    const TaskDirectory directory(options_, task);
    volumes_.adopt(task, read_volumes(directory.path()));
    // The shim that froze the container may have been killed together with the daemon.
    cgroups_.thaw(directory.name());
    auto shim = find_shim(directory);
    if (!shim.ok() && shim.error().code != Errc::kNotFound) return shim.error();
    if (!shim.ok())
      adopted.push_back({task, ports::ContainerStartFailed{shim.error().message}});
    else
      adopted.push_back({task, *shim ? watch_adopted(directory, task, std::move(**shim))
                                     : finalize_unwatched(task)});
  }
  cgroups_.update_parents();
  empty_unused_tmpfs({});
  return adopted;
}

ports::ContainerEvent ContainerRuntime::watch_adopted(const TaskDirectory& directory, TaskId task,
                                                      ShimProcess shim) {
  network_.adopt(task, os::copy_descriptor(shim.process, kShimDnsSocket));
  const StopRecord stop = read_stop(directory.path());
  RunningContainer& container = watch(directory, task, stop, std::move(shim));
  container.serve_api(options_, task, take_api_socket(options_, task, container.shim_process()));
  // If the container is still starting, a later event reports the process id.
  if (!container.resume()) container.expect_start({}, options_.start_timeout);
  return ports::ContainerStarted{container.pid(), read_health(directory.path()),
                                 read_storage(directory.path())};
}

// Cleans up a container that no shim watches, and returns its last event. Kills it if it has no
// exit record.
ports::ContainerEvent ContainerRuntime::finalize_unwatched(TaskId task) {
  const TaskDirectory directory(options_, task);
  reap_shim(directory);
  auto last = read_exit(directory.path());
  if (!last) cgroups_.kill(directory.name());
  if (last) fence_.explain(task, *last);
  clean_up_exited(task);
  if (last) return *last;
  if (read_container_pid(directory.path()) <= 0) {
    return ports::ContainerStartFailed{"the daemon ended before the container started"};
  }
  return ports::ContainerExited{128 + SIGKILL, SIGKILL, false, os::wall_now()};
}

Result<RunningContainer*> ContainerRuntime::running(TaskId task) const {
  const auto found = containers_.find(task);
  if (found != containers_.end() && found->second->started() &&
      !read_exit(TaskDirectory(options_, task).path()))
    return found->second.get();
  return conflict("container " + task.to_string() + " is not running");
}

Status ContainerRuntime::signal(TaskId task, int number) {
  ES_TRY(RunningContainer* const container, running(task));
  container->signal(number);
  return {};
}

Result<os::FileHandle> ContainerRuntime::open_input(TaskId task) const {
  ES_TRY(const RunningContainer* const container, running(task));
  if (auto input = os::copy_descriptor(container->shim_process(), kShimInput)) return input;
  return unsupported("cannot reach the input of this task: this needs Linux 5.6");
}

// Checks before and after the open, because the PID may be reused once the container has exited.
Result<os::FileHandle> ContainerRuntime::open_proc_file(TaskId task, const char* path) const {
  ES_TRY(const RunningContainer* const container, running(task));
  auto file = os::open_file("/proc/" + std::to_string(container->pid()) + "/" + path, O_RDONLY);
  ES_CHECK(running(task));
  return file;
}

Result<ExecPlan> ContainerRuntime::plan_exec(TaskId task, const std::string& name) const {
  ES_CHECK(running(task));
  const TaskDirectory directory(options_, task);
  const std::string path = directory.path() + "/exec-" + name;
  ES_TRY(os::FileHandle shim, os::open_file(shim_.path(), O_PATH));
  return ExecPlan{path, std::move(shim), client_exec_command(context_, directory, path)};
}

}  // namespace es::runtime
