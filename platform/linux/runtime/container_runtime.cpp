#include "platform/linux/runtime/container_runtime.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "core/model/signal_name.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/process.h"
#include "platform/linux/os/remove_tree.h"
#include "platform/linux/os/wall_clock.h"
#include "platform/linux/runtime/api_socket.h"
#include "platform/linux/runtime/capabilities.h"
#include "platform/linux/runtime/child_process.h"
#include "platform/linux/runtime/etc_mount.h"
#include "platform/linux/runtime/log_space.h"
#include "platform/linux/runtime/running_container.h"
#include "platform/linux/runtime/user_database.h"

namespace es::runtime {

namespace {

// After this time, a start with a bind mount counts as hanging, and frees its place among the
// concurrent starts. Must be well above a normal start, and below RuntimeOptions::start_timeout.
constexpr Duration kSlowStartTimeout = seconds(3);
// Bounds the shims that wait for a file server in addition to the concurrent starts.
constexpr size_t kMaxHangingStarts = 32;
// The removal of a busy cgroup is retried from a timer, for 10 s in all.
constexpr Duration kCgroupRetryInterval = milliseconds(100);
constexpr int kMaxCgroupRetries = 100;
// Killing a stale container blocks the event loop, so it is given about 100 ms in all.
constexpr int kStaleKillIntervalMs = 1;
constexpr int kMaxStaleKillAttempts = 100;
constexpr const char* kStoppedEarly = "the task was stopped before it started";

// The runtime identifies processes by pidfds, because PIDs may be reused.
Status check_kernel() {
  if (!os::open_process(getpid()) && errno == ENOSYS) {
    return Error{
        Errc::kPrecondition,
        "cannot run containers on this kernel: Linux 5.3 or later is required (pidfd_open)"};
  }
  return {};
}

Status check_options(const RuntimeOptions& options) {
  const auto absolute = [](const std::string& path) { return !path.empty() && path[0] == '/'; };
  if (!absolute(options.run_directory) || !absolute(options.volumes_directory) ||
      !absolute(options.cgroup_parent) ||
      (!options.log_directory.empty() && !absolute(options.log_directory))) {
    return invalid("the directories of the container runtime must be absolute paths");
  }
  if (options.log_segment_bytes < (16 << 10) || options.log_segment_bytes > (1 << 30) ||
      options.log_segments < 1 || options.log_segments > 16) {
    return invalid("a task's log is 1 to 16 files of 16 KiB to 1 GiB");
  }
  if (options.max_concurrent_starts < 1 || options.max_concurrent_starts > 64 ||
      options.max_queued_starts < 1) {
    return invalid(
        "1 to 64 containers can be started at a time, and at least one must be able to wait");
  }
  return {};
}

struct ShimFiles {
  std::vector<os::FileHandle> passed;  // in the order of services/shim/options.h
  os::FileHandle started;              // our end of the pipe
};

Result<ShimFiles> open_shim_files(const TaskDirectory& directory, bool has_terminal) {
  ES_TRY(os::FileHandle lock, directory.lock());
  if (!lock) return Error{Errc::kConflict, "the task is already being watched"};
  ShimFiles opened;
  opened.passed.push_back(std::move(lock));
  opened.passed.emplace_back(
      ::open(directory.log_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  int starting[2] = {-1, -1};
  if (opened.passed.back() && pipe2(starting, O_CLOEXEC) == 0)
    opened.started = os::FileHandle(starting[0]);
  opened.passed.emplace_back(starting[1]);
  if (has_terminal && opened.started)
    opened.passed.push_back(TaskDirectory::listen_in(opened.passed.front(), "console", 1));
  if (opened.started && opened.passed.back()) return opened;
  return os::os_error("cannot prepare the start of " + directory.path());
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
  options.log_segment_bytes = fitting_segment_bytes(logs_directory(options), options.log_segments,
                                                    options.log_segment_bytes);
  ES_TRY(ShimProgram shim, ShimProgram::make(options.shim, options.run_directory));
  cgroup::Tree cgroups(cgroup::detect(), options.cgroup_parent);
  ES_CHECK(cgroups.prepare(options.cpu_count));
  options.log.info("using OCI runtime",
                   {{"path", oci_runtime.path}, {"cgroups", describe(cgroups.host())}});
  return std::unique_ptr<ContainerRuntime>(new ContainerRuntime(
      loop, std::move(options), std::move(cgroups), std::move(oci_runtime), std::move(shim)));
}

ContainerRuntime::ContainerRuntime(loop::Loop& loop, RuntimeOptions options, cgroup::Tree cgroups,
                                   OciRuntime oci_runtime, ShimProgram shim)
    : loop_(loop),
      options_(std::move(options)),
      cgroups_(std::move(cgroups)),
      oci_runtime_(std::move(oci_runtime)),
      shim_(std::move(shim)),
      context_(make_bundle_context(options_, cgroups_, oci_runtime_)),
      network_(
          loop, options_.run_directory + "/networks",
          [this](TaskId task) {
            const std::string own = TaskDirectory(options_, task).path() + "/" + kNameServersFile;
            return os::read_small_file(own).value_or("");
          },
          options_.log.with_component("network"), options_.has_ipv6),
      resolv_confs_(loop, options_.log),
      volumes_(loop, options_.volumes_directory, options_.log),
      queue_timer_(loop, [this] { process_queue(); }),
      removals_{{}, {}, loop::Timer(loop, [this] {
                  for (const auto& [name, tries] : std::exchange(removals_.cgroup_tries, {}))
                    remove_cgroup(name, tries);
                })} {}

ContainerRuntime::~ContainerRuntime() = default;

std::vector<std::string> ContainerRuntime::warnings() const {
  std::vector<std::string> sentences = cgroup::controller_warnings(cgroups_.host());
  if (!context_.recursive_read_only)
    sentences.emplace_back(
        "submounts of a read-only bind mount stay writable: update to Linux 5.12 or later");
  return sentences;
}

void ContainerRuntime::emit_later(TaskId task, ports::ContainerEvent event) {
  undelivered_.emplace_back(task, std::move(event));
  queue_timer_.after({});
}

void ContainerRuntime::start(ports::ContainerConfig config) {
  // At once, so that a later daemon does not take the exit of an earlier container for this one's.
  if (!containers_.contains(config.task)) TaskDirectory(options_, config.task).reset();
  map_api_sources(options_, config);  // before volumes become bind mounts, too
  if (std::ranges::any_of(config.mounts, &Mount::is_volume))
    return attach_volumes(std::move(config));
  if (waiting_.size() >= options_.max_queued_starts) {
    emit_later(config.task, ports::ContainerStartFailed{
                                "too many containers are waiting to start on this node"});
    return;
  }
  waiting_.push_back(std::move(config));
  queue_timer_.after({});
}

// Even a stop waits for the result, because the root file system must stay until it is copied.
void ContainerRuntime::attach_volumes(ports::ContainerConfig config) {
  const auto held = std::make_shared<ports::ContainerConfig>(std::move(config));
  const TaskId task = held->task;
  volumes::InitialContents contents{std::exchange(held->volume_archives, {})};
  // An unknown user is reported with the bundle. Root may become any user, so owners stay for it.
  if (!contents.archives.empty()) {
    const ContainerUser user = resolve_user_in(held->rootfs, held->user, {}).value_or({});
    if (user.uid != 0) contents.owner = layers::FileOwner{user.uid, user.gid};
  }
  attaching_[task] = false;
  for (const Mount& mount : held->mounts) {
    if (mount.is_volume()) freezer_.volume_opened(mount.source);
  }
  volumes_.attach(
      task, held->mounts, held->rootfs,
      [this, task, held](Result<std::vector<Mount>> mounts) {
        const auto waiting = attaching_.extract(task);
        if (!waiting) return;  // removed
        if (waiting.mapped() || !mounts.ok())
          return emit_later(task, ports::ContainerStartFailed{
                                      mounts.ok() ? kStoppedEarly : mounts.error().message});
        held->mounts = std::move(mounts).value();
        start(std::move(*held));
      },
      std::move(contents));
}

Freezer::Ports ContainerRuntime::freezer_ports() {
  const auto state_of = [this](TaskId task) {
    using enum Freezer::ContainerState;
    if (attaching_.contains(task) ||
        std::ranges::count(waiting_, task, &ports::ContainerConfig::task) > 0)
      return kStarting;
    const auto container = containers_.find(task);
    if (container == containers_.end()) return kEnded;
    return container->second->started() ? kRunning : kStarting;
  };
  const auto on_freeze = [this](TaskId task) {
    for (RunningProbe& one : probes_.health) one.was_frozen |= one.task == task;
  };
  return {loop_, cgroups_, shim_.path(), volumes_, state_of, on_freeze};
}

// Delivers the events of earlier calls, then starts waiting containers.
void ContainerRuntime::process_queue() {
  for (auto& [task, event] : std::exchange(undelivered_, {})) listener_(task, std::move(event));
  while (count_active_starts() < options_.max_concurrent_starts && !waiting_.empty()) {
    const ports::ContainerConfig config = std::move(waiting_.front());
    waiting_.pop_front();
    launch(config);
  }
  // Otherwise, the timer is already set to an earlier time.
  if (!waiting_.empty() && undelivered_.empty()) queue_timer_.after(kSlowStartTimeout);
}

// A start with a bind mount may wait for a file server that does not respond. After
// kSlowStartTimeout it no longer counts, so that other containers can start. This applies to at
// most kMaxHangingStarts starts.
size_t ContainerRuntime::count_active_starts() const {
  const Instant now = loop_.now();
  const auto hangs =
      static_cast<size_t>(std::count_if(starting_.begin(), starting_.end(), [&](const auto& entry) {
        return entry.second.has_bind_mount && now - entry.second.begun >= kSlowStartTimeout;
      }));
  return starting_.size() - std::min(hangs, kMaxHangingStarts);
}

bool ContainerRuntime::cancel_waiting(TaskId task) {
  return std::erase_if(waiting_, [&](const auto& config) { return config.task == task; }) > 0;
}

void ContainerRuntime::launch(const ports::ContainerConfig& config) {
  const Status launched = try_launch(config);
  if (!launched.ok()) listener_(config.task, ports::ContainerStartFailed{launched.error().message});
}

Status ContainerRuntime::try_launch(const ports::ContainerConfig& config) {
  if (containers_.contains(config.task))
    return Error{Errc::kConflict, "the task has been started before, and still runs"};
  const Status launched = try_launch_in_network(config);
  if (launched.ok()) return {};
  network_.remove(config.task);
  TaskDirectory(options_, config.task).unmount();
  return launched;
}

Status ContainerRuntime::try_launch_in_network(const ports::ContainerConfig& config) {
  if (cgroups_.host().layout == cgroup::Layout::kNone)
    return Error{Errc::kPrecondition, std::string(cgroup::no_cgroups_reason())};
  const auto signal = signal_number(config.stop_signal);
  if (!signal) return invalid("invalid signal: " + config.stop_signal);
  const StopRecord stop{*signal, config.stop_grace_period};
  const TaskDirectory directory(options_, config.task);
  ES_CHECK(kill_stale_container(directory));
  // A retry for the cgroup of an earlier container would kill this one.
  if (!os::exists(directory.path())) removals_.cgroup_tries.erase(directory.name());
  prune_logs(logs_directory(options_),
             [&](TaskId task) { return task == config.task || containers_.contains(task); });
  std::string network;
  if (config.network == ports::NetworkMode::kOwn) {
    ES_TRY(network, network_.create(config.task, config.addresses));
  }
  ES_TRY(const Bundle bundle, write_bundle(context_, directory, config, stop, std::move(network)));
  if (const auto used = volumes_.uses().find(config.task); used != volumes_.uses().end())
    ES_CHECK(directory.write("volumes", write_volumes(used->second), 0600));
  ES_TRY(ShimFiles opened, open_shim_files(directory, config.tty));
  std::vector<int> passed;
  for (const os::FileHandle& file : opened.passed) passed.push_back(file.get());
  passed.resize(kShimDnsSocket - kFirstPassedFd, -1);
  passed.push_back(network_.name_server().datagram_socket(config.task));
  ES_TRY(os::FileHandle api_socket, create_api_socket(options_, config, opened.passed.front()));
  passed.push_back(api_socket.get());
  const auto pid =
      spawn_child(shim_.path(), shim_command(context_, directory, config, bundle), passed);
  opened.passed.clear();
  os::FileHandle process = pid.ok() ? os::open_process(*pid) : os::FileHandle();
  if (!process) {
    const Error error = pid.ok() ? os::os_error("cannot watch " + directory.path()) : pid.error();
    if (pid.ok()) kill_unwatched(directory, *pid);
    return error;
  }
  starting_[config.task] = {bundle.capabilities, loop_.now(), !bundle.bind_sources.empty()};
  RunningContainer& container = watch(directory, config.task, stop, *pid, std::move(process));
  container.serve_api(options_, std::move(api_socket));
  container.expect_start(std::move(opened.started), options_.start_timeout);
  return {};
}

// The shim cannot be watched, because no descriptor was free. The task counts as failed, so it must
// not run.
void ContainerRuntime::kill_unwatched(const TaskDirectory& directory, int shim_pid) {
  ::kill(-shim_pid, SIGKILL);  // also the OCI runtime, which is in the shim's process group
  waitpid(shim_pid, nullptr, 0);
  cgroups_.kill(directory.name());
}

// Kills a container that still runs although its directory is gone, for example because somebody
// cleared the run directory. It cannot be watched any more, and a task must not run twice. This
// checks only the task that starts and not all cgroups, because other daemons on this machine have
// their cgroups in the same place.
Status ContainerRuntime::kill_stale_container(const TaskDirectory& directory) {
  if (os::exists(directory.path())) return {};
  const std::string& name = directory.name();
  for (int i = 0; i < kMaxStaleKillAttempts; ++i) {
    if (cgroups_.remove(name).ok()) return os::remove_tree(directory.runtime_state_path());
    if (i == 0)
      options_.log.warn("stopping a container that has lost its directory", {{"task", name}});
    cgroups_.kill(name);
    poll(nullptr, 0, kStaleKillIntervalMs);
  }
  return unavailable("cannot kill a process of an earlier container of this task (cgroup " + name +
                     ")");
}

RunningContainer& ContainerRuntime::watch(const TaskDirectory& directory, TaskId task,
                                          StopRecord stop, int shim_pid,
                                          os::FileHandle shim_process) {
  auto container = std::make_unique<RunningContainer>(
      loop_, directory, stop, shim_pid, std::move(shim_process),
      [this, task](ports::ContainerEvent event) { on_container(task, std::move(event)); },
      [this, name = directory.name()] { cgroups_.kill(name); });
  resolv_confs_.add(directory);
  return *(containers_[task] = std::move(container));
}

void ContainerRuntime::on_container(TaskId task, ports::ContainerEvent event) {
  const bool last = !std::holds_alternative<ports::ContainerStarted>(event);
  if (const auto start = starting_.extract(task)) {
    const TaskDirectory directory(options_, task);
    if (!last)
      context_.seccomp_cache.insert(start.mapped().capabilities, directory.runtime_state_path());
    // Each mount of the node slows down the start of every container.
    if (!resolv_confs_.contains(directory)) unmount_etc(directory.path());
    queue_timer_.after({});
  }
  cgroups_.update_parents();
  if (last) {
    containers_.erase(task);
    resolv_confs_.remove(TaskDirectory(options_, task));
    draining_.erase(task);
  }
  const bool removal = last && removals_.containers.erase(task) > 0;
  if (last && !removal) clean_up_exited(task);
  listener_(task, std::move(event));
  if (removal) remove(task);
}

// Ended tasks are kept as task history, those of jobs for years, and the run directory is in
// memory.
void ContainerRuntime::clean_up_exited(TaskId task) {
  const TaskDirectory directory(options_, task);
  directory.shrink();
  network_.remove(task);
  remove_cgroup(directory.name(), kMaxCgroupRetries);
}

void ContainerRuntime::stop(TaskId task) {
  if (cancel_waiting(task)) {
    emit_later(task, ports::ContainerStartFailed{kStoppedEarly});
  } else if (attaching_.contains(task)) {
    attaching_[task] = true;
  } else if (containers_.contains(task)) {
    const Duration drain_time = network_.drain_time(task);
    if (drain_time == Duration()) return stop_now(task);
    if (draining_.contains(task)) return;
    auto timer = std::make_unique<loop::Timer>(loop_, [this, task] { stop_now(task); });
    timer->after(drain_time);
    draining_.emplace(task, std::move(timer));
  } else if (!os::exists(TaskDirectory(options_, task).path())) {
    remove_cgroup(task.to_string(), kMaxCgroupRetries);  // see kill_stale_container()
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

void ContainerRuntime::probe(TaskId task, int retries, std::function<void(Probe)> done) {
  if (freezer_.defer(task, [this, task, retries, done] { probe(task, retries, done); })) return;
  const auto fail = [&](std::string why) {
    done({os::wall_now(), os::wall_now(), -1, std::move(why)});
  };
  const TaskDirectory directory(options_, task);
  const std::optional<HealthCheck> check = read_health(directory.path());
  if (!check) return fail("cannot read the health check in " + directory.path());
  const auto running = probes_.health.emplace(probes_.health.end());
  running->task = task;
  const Status started =
      running->start(loop_, shim_.path(), probe_command(context_, directory, check->timeout),
                     directory, [this, task, retries, running, done](Probe result) {
                       const bool is_void = running->was_frozen && result.exit_code != 0;
                       probes_.health.erase(running);
                       if (is_void && retries > 0) return probe(task, retries - 1, done);
                       done(std::move(result));
                     });
  if (started.ok()) return;
  probes_.health.erase(running);
  fail(started.error().message);
}

void ContainerRuntime::remove(TaskId task) {
  cancel_waiting(task);
  attaching_.erase(task);
  const TaskDirectory directory(options_, task);
  if (containers_.contains(task)) {
    removals_.containers.insert(task);
    cgroups_.kill(directory.name());
    return;
  }
  directory.remove();
  volumes_.release(task);
  network_.remove(task);
  remove_cgroup(directory.name(), kMaxCgroupRetries);
}

void ContainerRuntime::update_network(const std::vector<wire::NetworkState>& states,
                                      const std::vector<wire::NetworkStateId>& removed,
                                      wire::NetworkStateScope scope) {
  if (const Status updated = network_.update(states, removed, scope); !updated.ok())
    options_.log.error("cannot apply the network state", {{"error", updated.error()}});
}

// The kernel needs a moment to release the last process. This also ends the processes of a
// container in the node's PID namespace, which outlive its first one.
void ContainerRuntime::remove_cgroup(const std::string& name, int tries) {
  if (cgroups_.remove(name).ok()) return cgroups_.update_parents();
  cgroups_.kill(name);
  if (tries == 0) return options_.log.error("cannot kill a process in a cgroup", {{"task", name}});
  removals_.cgroup_tries[name] = tries - 1;
  removals_.cgroup_timer.after(kCgroupRetryInterval);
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

}  // namespace es::runtime
