#include "services/daemon/pressure/mount_monitor.h"

#include <algorithm>

#include "platform/linux/os/absent_disks.h"
#include "platform/linux/os/block_device.h"
#include "platform/linux/os/file.h"
#include "platform/linux/volumes/host_paths.h"
#include "services/shared/json/json.h"
#include "services/shared/json/lenient.h"

namespace es::daemon {

namespace {

// For a container that has lost a disk, returns why it must end now; empty if it goes on. It goes
// on while it only reads from the disk, and while a new task would start on an empty directory.
// `known_devices`: those of the container and of the system. `unprotected`: the sources that a
// start may create if they are missing. Blocks.
Result<std::string> reason_to_end(const std::string& bundle,
                                  const std::set<uint64_t>& known_devices,
                                  const std::vector<std::string>& unprotected) {
  ES_TRY(const std::string text, os::read_file(bundle + "/config.json", json::kMaxTextBytes));
  ES_TRY(const json::Json config, json::parse(text));
  for (const json::Json& mount : json::member(config, "mounts")) {
    ES_TRY(const std::string source, json::text_member(mount, "source"));
    ES_TRY(const std::vector<std::string> options, json::texts_member(mount, "options"));
    if (!source.starts_with('/') || is_within(source, bundle)) continue;
    const HostPath found = volumes::examine_paths({normalized_path(source)}).front();
    if (found.kind == HostPathKind::kOther) continue;  // it may be on a file server that hangs
    if (found.kind == HostPathKind::kMissing && std::ranges::count(options, "ro") == 0 &&
        (found.lacks_disk || std::ranges::count(unprotected, found.path) == 0))
      return "it has lost the disk of " + source;
    const uint64_t device = os::device_of(source);
    if (!known_devices.contains(device) && os::has_block_device(device))
      return "it had lost the disk of " + source + ", which is back";
  }
  return std::string();
}

// Leaves out those that a later mount hides. An automount that has expired counts as present.
std::vector<os::MountEntry> mounted_shares() {
  std::vector<os::MountEntry> shares;
  for (os::MountEntry& one : os::parse_mountinfo(os::read_mountinfo())) {
    std::erase_if(shares,
                  [&](const auto& earlier) { return earlier.mount_point == one.mount_point; });
    if (one.type == "autofs" || one.type.starts_with("fuse") || volumes::is_network_type(one.type))
      shares.push_back(std::move(one));
  }
  return shares;
}

}  // namespace

MountMonitor::MountMonitor(loop::Loop& loop, const loop::Post& post, const std::string& data_dir,
                           BundleDirectory bundle_directory, LocalWork& work)
    : system_devices_{os::device_of("/"), os::device_of(data_dir)},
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
    Container& container = containers_[local->task.id];
    container.pid = pid;
    read_devices(container);
    for (const BindSource& source : local->bind_sources) container.sources.push_back(source.path);
    for (const Mount& mount : local->task.spec->container.mounts) {
      if (const Volume volume{{}, {}, mount.volume.driver.options}; volume.is_bind())
        container.sources.push_back(normalized_path(volume.option("device")));
    }
    if (container.sources.empty()) continue;
    find_new_share(container, mounted_shares(), !local->is_adopted);
    const os::AbsentDisks absent = os::AbsentDisks::read();
    for (const BindSource& source : local->bind_sources) {
      if (container.absent_disk.empty() && !source.is_written)
        container.absent_disk = absent.mount_point_of(source.path);
    }
  }
}

void MountMonitor::read_devices(Container& container) const {
  container.devices = os::mounted_block_devices(container.pid);
  for (const uint64_t device : system_devices_) container.devices.erase(device);
}

bool MountMonitor::Container::has_dead_mount() const {
  return !std::ranges::all_of(devices, os::has_block_device);
}

// Returns the mount point of a share that only a new container would have; empty if there is none.
std::string MountMonitor::find_new_share(Container& container,
                                         const std::vector<os::MountEntry>& shares,
                                         bool has_just_started) {
  container.lost_share.clear();
  for (const auto& [point, device] : container.shares) {
    if (std::ranges::count(shares, point, &os::MountEntry::mount_point) == 0)
      container.lost_share = point;
  }
  for (const os::MountEntry& share : shares) {
    const std::string& point = share.mount_point;
    const bool had_it = container.shares.contains(point);
    const bool is_above = std::ranges::any_of(
        container.sources, [&](const auto& one) { return is_within(one, point); });
    if (share.type == "autofs" || (had_it && container.shares[point] == share.device) ||
        container.ignored_shares.contains(share.device) ||
        (!is_above && std::ranges::none_of(container.sources,
                                           [&](const auto& one) { return is_within(point, one); })))
      continue;
    const auto own = os::parse_mountinfo(os::read_mountinfo(std::to_string(container.pid)));
    if (std::ranges::count(own, share.device, &os::MountEntry::device) > 0)
      container.shares[point] = share.device;
    else if (!own.empty() && !has_just_started && (had_it || is_above))
      return point;
    else
      container.ignored_shares.insert(share.device);
  }
  return {};
}

// A mount keeps the number of its device in use, so a disk that returns gets another one.
void MountMonitor::poll() {
  std::vector<TaskId> affected;  // first, because an eviction may change `containers_`
  std::map<TaskId, std::string> remounted;
  std::optional<std::vector<os::MountEntry>> shares;
  for (auto& [task, container] : containers_) {
    if (!container.sources.empty())
      remounted[task] =
          find_new_share(container, shares ? *shares : shares.emplace(mounted_shares()), false);
    if (container.has_dead_mount()) read_devices(container);  // with rslave, it has been unmounted
    if (container.job == 0 && (container.has_dead_mount() || !container.absent_disk.empty()))
      affected.push_back(task);
  }
  for (const TaskId task : affected) examine(task);
  for (const auto& [task, point] : remounted) {
    if (!point.empty()) work_.evict(task, "the share at " + point + " was mounted again");
  }
}

void MountMonitor::add_readings(wire::NodeReadings& readings) const {
  for (const auto& [task, container] : containers_) {
    if (container.absent_disk.empty() && container.lost_share.empty() &&
        !container.has_dead_mount())
      continue;
    const std::string disk = !container.lost_share.empty() ? "the share at " + container.lost_share
                             : container.absent_disk.empty()
                                 ? "one of its disks, which has dropped off the bus"
                                 : "the disk of " + container.absent_disk;
    readings.incidents.insert(readings.incidents.begin(),
                              {wire::IncidentKind::kNoDisk, work_.name_of(task), disk});
    if (readings.incidents.size() > wire::kMaxIncidents) readings.incidents.pop_back();
  }
}

void MountMonitor::examine(TaskId task) {
  const agent::LocalTask* const local = work_.find_running(task);
  if (local == nullptr || !containers_.contains(task)) return;
  Container& container = containers_.at(task);
  if (const std::string disk = container.absent_disk;
      !disk.empty() && os::AbsentDisks::read().mount_point_of(disk).empty())
    return work_.evict(task, "it was started without the disk of " + disk);
  if (!container.has_dead_mount()) return;
  if (const VolumeSummary* const volume = work_.volumes().absent_volume_of(*local))
    return work_.evict(task, "it has lost the disk of volume " + volume->name);
  std::vector<std::string> unprotected;
  for (const BindSource& source : local->bind_sources) {
    if (!work_.volumes().paths().had_data(*local, source)) unprotected.push_back(source.path);
  }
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
