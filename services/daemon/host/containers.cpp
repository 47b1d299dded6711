#include "services/daemon/host/containers.h"

#include <sys/statvfs.h>

#include <csignal>
#include <utility>

#include "platform/linux/cgroup/self_protection.h"
#include "platform/linux/volumes/volatile_paths.h"
#include "services/daemon/cdi/specification.h"

namespace es::daemon {

namespace {

// `path` need not exist, but its parent directory must.
bool is_on_full_disk(const std::string& path) {
  struct statvfs info{};
  return statvfs(path.substr(0, path.rfind('/')).c_str(), &info) == 0 && info.f_blocks != 0 &&
         (info.f_bavail == 0 || (info.f_files != 0 && info.f_favail == 0));
}

}  // namespace

Containers::Containers(loop::Loop& loop, const config::Settings& settings, std::string_view shim,
                       HostMonitor& host, images::LocalImages& images, const CurrentMember& member,
                       Logger log)
    : loop_(loop), host_(host), images_(images), member_(member) {
  options_.run_directory = settings.run_dir;
  options_.volumes_directory = settings.data_dir + "/volumes";
  options_.volatile_paths_file = settings.data_dir + volumes::kVolatilePathsFile;
  options_.disk_log_directory = settings.disk_logs_dir();
  options_.api_socket = config::socket_in(settings.run_dir);
  options_.oci_runtime = settings.runtime;
  options_.resolve_cdi = cdi::resolve;
  options_.resolver = settings.registries.resolver;
  options_.shim = shim;
  options_.has_ipv6 = host.description().ipv6_networks;
  options_.cpu_count = host.info().cpu_count;
  options_.card_device = settings.card_device;
  options_.log = std::move(log);
}

void Containers::close() {
  runtime_.reset();
  orphans_.clear();
  on_orphans_gone_ = nullptr;
  is_locked_ = false;
}

Result<std::vector<ports::AdoptedContainer>> Containers::adopt() {
  close();
  ES_TRY(runtime_, runtime::ContainerRuntime::open(loop_, options_));
  for (const std::string& warning : runtime_->warnings()) host_.warn(warning);
  for (const std::string& warning :
       cgroup::protect_daemon(runtime_->cgroups().host(), kOwnMemoryBytes))
    host_.warn(warning);
  runtime_->set_listener(
      [this](TaskId task, ports::ContainerEvent event) { on_event(task, std::move(event)); });
  ES_TRY(std::vector<ports::AdoptedContainer> containers, runtime_->adopt());
  std::set<TaskId> kept;
  for (const ports::AdoptedContainer& one : containers) {
    if (std::holds_alternative<ports::ContainerStarted>(one.last)) kept.insert(one.task);
  }
  images_.keep_tasks(kept);
  return containers;
}

// The daemon must go on without a runtime, or nobody could unlock it and see the error.
void Containers::serve_while_locked() {
  if (is_locked_) return;
  const auto containers = adopt();
  if (!containers.ok()) {
    options_.log.error("cannot serve the tasks of this locked manager",
                       {{"error", containers.error()}});
    return close();
  }
  is_locked_ = true;
  runtime_->network().replay_journal();
  for (const ports::AdoptedContainer& one : *containers) withdraw_if_ended(one.task, one.last);
}

// No leader tells a locked manager to take a task out of its names and balancers.
void Containers::withdraw_if_ended(TaskId task, const ports::ContainerEvent& event) {
  if (std::holds_alternative<ports::ContainerStarted>(event) ||
      runtime_->network().name_server().names().task(task) == nullptr)
    return;
  runtime_->update_network({}, {wire::NetworkStateId{task.bits}},
                           wire::NetworkStateScope::kChanges);
}

void Containers::on_event(TaskId task, ports::ContainerEvent event) {
  // crun reports a mount point that it cannot create as missing.
  if (auto* failed = std::get_if<ports::ContainerStartFailed>(&event);
      failed != nullptr && is_on_full_disk(options_.volumes_directory))
    failed->reason += " (the data disk is full)";
  if (is_locked_) {
    withdraw_if_ended(task, event);
  } else if (orphans_.contains(task)) {
    if (std::holds_alternative<ports::ContainerStarted>(event)) return;
    remove(task);
    report_if_done();
  } else if (Member* member = member_.get(); member != nullptr && !member->node().has_left()) {
    member->driver().container_event(task, std::move(event));
  }
  // Between two memberships, the event is dropped. adopt() reads from the disk how the container
  // ended, which may be the only record of a job.
}

// Most of them have already got their stop signal, but the member that sent it no longer exists.
void Containers::stop_orphans(const std::vector<ports::AdoptedContainer>& containers,
                              std::function<void()> done) {
  runtime_->network().keep_journal(false);
  runtime_->update_network({}, {}, wire::NetworkStateScope::kComplete);
  for (const ports::AdoptedContainer& one : containers) {
    if (!std::holds_alternative<ports::ContainerStarted>(one.last)) {
      remove(one.task);
    } else {
      orphans_.insert(one.task);
      runtime_->stop(one.task);
    }
  }
  on_orphans_gone_ = std::move(done);
  report_if_done();
}

// The runtime kills containers that are removed. When they have ended, remove() does the rest.
void Containers::kill_orphans(std::function<void()> done) {
  for (const TaskId task : orphans_) runtime_->remove(task);
  on_orphans_gone_ = std::move(done);
  report_if_done();
}

// Removes a container that has ended.
void Containers::remove(TaskId task) {
  orphans_.erase(task);
  runtime_->remove(task);
  images_.unmount(task);
  member_.notify(
      api::ContainerNotification{api::ContainerAction::kRemoved, task, nullptr, 128 + SIGKILL});
}

void Containers::report_if_done() {
  if (orphans_.empty() && on_orphans_gone_) std::exchange(on_orphans_gone_, nullptr)();
}

}  // namespace es::daemon
