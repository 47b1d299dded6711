#include "services/daemon/pressure/mount_monitor.h"

#include <algorithm>

#include "platform/linux/os/block_device.h"
#include "platform/linux/os/file.h"
#include "platform/linux/volumes/host_paths.h"
#include "services/json/json.h"
#include "services/json/lenient.h"

namespace es::daemon {

namespace {

// For a container that has lost a disk, returns why it must end now; empty if it goes on. It goes
// on while it only reads from the disk, and while a new task would start on an empty directory.
// `known_devices`: those of the container and of the system. `unprotected`: the directories in
// which a start may create a source that is missing. Blocks.
Result<std::string> reason_to_end(const std::string& bundle,
                                  const std::set<uint64_t>& known_devices,
                                  const std::vector<std::string>& unprotected) {
  ES_TRY(const std::string text, os::read_file(bundle + "/config.json", json::kMaxTextBytes));
  ES_TRY(const json::Json config, json::parse(text));
  for (const json::Json& mount : json::member(config, "mounts")) {
    ES_TRY(const std::string source, json::text_member(mount, "source"));
    ES_TRY(const std::vector<std::string> options, json::texts_member(mount, "options"));
    if (!source.starts_with('/') || is_within(source, bundle)) continue;
    const HostPathKind kind = volumes::examine_paths({source}).front().kind;
    if (kind == HostPathKind::kOther) continue;  // it may be on a file server that hangs
    if (kind == HostPathKind::kMissing && std::ranges::count(options, "ro") == 0 &&
        std::ranges::none_of(unprotected, [&](const std::string& directory) {
          return is_within(normalized_path(source), directory);
        }))
      return "it has lost the disk of " + source;
    const uint64_t device = os::device_of(source);
    if (!known_devices.contains(device) && os::has_block_device(device))
      return "it had lost the disk of " + source + ", which is back";
  }
  return std::string();
}

}  // namespace

MountMonitor::MountMonitor(loop::Loop& loop, const loop::Post& post, const std::string& data_dir,
                           BundleDirectory bundle_directory, LocalWork& work)
    : system_devices_{os::device_of("/"), os::device_of(data_dir)},
      volumes_directory_(normalized_path(data_dir + "/volumes")),
      bundle_directory_(std::move(bundle_directory)),
      work_(work),
      add_timer_(loop, [this] { add_containers(); }),
      jobs_(post, 1) {
  add_timer_.after({});  // for those of an earlier daemon
}

void MountMonitor::container_changed(TaskId task) {
  if (const auto old = containers_.extract(task)) jobs_.cancel(old.mapped().job);
  add_timer_.after({});
}

void MountMonitor::add_containers() {
  for (const agent::LocalTask* local : work_.running()) {
    const int64_t pid = local->status.container.pid;
    if (pid == 0 || containers_.contains(local->task.id)) continue;
    std::set<uint64_t>& devices = containers_[local->task.id].devices;
    devices = os::mounted_block_devices(pid);
    for (const uint64_t device : system_devices_) devices.erase(device);
  }
}

// A mount keeps the number of its device in use, so a disk that returns gets another one.
void MountMonitor::poll() {
  std::vector<TaskId> affected;  // first, because an eviction may change `containers_`
  for (const auto& [task, container] : containers_) {
    if (container.job == 0 && !std::ranges::all_of(container.devices, os::has_block_device))
      affected.push_back(task);
  }
  for (const TaskId task : affected) examine(task);
}

void MountMonitor::examine(TaskId task) {
  const agent::LocalTask* const local = work_.find_running(task);
  if (local == nullptr || !containers_.contains(task)) return;
  for (const std::string& name : local->volumes) {
    const VolumeSummary* const volume = work_.volumes().find_volume(name);
    if (volume != nullptr && volume->is_absent)
      return work_.evict(task, "it has lost the disk of volume " + name);
  }
  std::vector<std::string> unprotected{volumes_directory_};  // anonymous volumes are never absent
  for (const BindSource& source : local->bind_sources) {
    if (!work_.volumes().paths().had_data(*local, source)) unprotected.push_back(source.path);
  }
  Container& container = containers_.at(task);
  std::set<uint64_t> known = container.devices;
  known.insert(system_devices_.begin(), system_devices_.end());
  container.job = jobs_.start<std::string>(
      [bundle = bundle_directory_(task), known, unprotected](const loop::Job&) {
        return reason_to_end(bundle, known, unprotected);
      },
      [this, task](const Result<std::string>& reason) {
        containers_.at(task).job = 0;
        if (reason.ok() && !reason->empty()) work_.evict(task, *reason);
      });
}

}  // namespace es::daemon
