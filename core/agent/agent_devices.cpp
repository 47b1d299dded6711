// Agent: a container starts only when its devices are there and free, and is replaced when they
// change. This needs no leader, and is no failure of the task (docs/decisions/0045).

#include <utility>

#include "core/agent/agent.h"
#include "core/agent/local_restart.h"

namespace es::agent {
namespace {

// A program often ends because its device is gone, before the host has said so. So the end of a
// container with devices is reported this much later. Must exceed the time until the next scan.
constexpr Duration kDeviceExitDelay = seconds(1);
// The grace period of a container that has lost a device, unless its service sets one. With the
// usual 10 s, a program that ignores the stop signal would follow its device too late.
constexpr Duration kDeviceGracePeriod = seconds(2);

}  // namespace

std::optional<std::string> Agent::device_to_wait_for(const LocalTask& local) const {
  const DeviceList& wanted = local.devices.named;
  if (wanted.empty()) return std::nullopt;
  const DeviceInventory& present = devices_.inventory();
  const DeviceMapping* const absent = unreported_device(present, wanted);
  if (absent != nullptr || devices_.fingerprint(wanted) == 0)
    return "waiting for device " + (absent != nullptr ? *absent : wanted.front()).host;
  const DeviceMapping* taken = nullptr;
  for (const auto& [id, other] : tasks_) {
    if (taken == nullptr && owns_process(other.container))
      taken = contested_device(present, wanted, other.devices.named);
  }
  // A container that was found without a record may have any device open.
  for (const auto& [id, other] : terminating_) {
    const DeviceList& held = other.volumes ? other.devices : wanted;
    if (taken == nullptr) taken = contested_device(present, wanted, held);
  }
  if (taken == nullptr) return std::nullopt;
  return "waiting until another task has closed device " + taken->host;
}

void Agent::give_devices(LocalTask& local, ports::ContainerConfig& config) {
  for (DeviceMapping& mapping : config.settings.devices) {
    // Without udev, or before it has made the link, a by-id name is not a file.
    const NodeDevice* const device = find_device(devices_.inventory(), mapping.host);
    if (device == nullptr || !has_identity(mapping.host)) continue;
    // libusb opens a device by its numbers.
    if (device->kind == DeviceClass::kUsb && mapping.container == mapping.host)
      mapping.container = device->path;
    mapping.host = device->path;
  }
  if (local.devices.named.empty() || runs_once(local.task)) return;
  local.devices.fingerprint = devices_.fingerprint(local.devices.named);
  save(local);  // the devices may change while no daemon runs
}

Instant Agent::supervise_devices(Instant now, WallTime wall, LocalTask& local) {
  TaskDevices& devices = local.devices;
  if (devices.fingerprint == 0) return kNever;
  const uint64_t present = devices_.fingerprint(devices.named);
  const bool has_changed = present != 0 && present != devices.fingerprint;
  if (owns_process(local.container)) {
    if (has_changed && !std::exchange(devices.are_lost, true)) {
      if (!local.task.spec->container.stop_grace_period) devices.kill_at = now + kDeviceGracePeriod;
      if (local.container != ContainerPhase::kStopping) stop_container(local);
    }
    if (now < devices.kill_at) return devices.kill_at;
    effects_.emplace_back(KillContainer{local.task.id});
    return devices.kill_at = kNever;
  }
  const bool has_ended = is_terminal(local.status.state) && wants_to_run(local.task) &&
                         !is_terminal(local.task.status.state);
  const bool restarts = has_ended && (has_changed || devices.are_lost);
  devices.report_at = earlier(devices.report_at, now + kDeviceExitDelay);
  if (has_ended && !restarts && now < devices.report_at) return devices.report_at;
  devices = {std::move(devices.named)};
  if (!restarts) return kNever;
  log_decision("restarting a task", local.task, "one of its devices was removed or has changed");
  health_.forget(local.task.id);
  unmount_image(local.task.id);
  interrupt(wall, local, "restarting");
  save(local);
  return kNever;
}

}  // namespace es::agent
