#include "core/agent/task_devices.h"

#include <utility>

namespace es::agent {

// A program often ends because its device is gone, before the host has said so. So the end of a
// container with devices is reported this much later. Must exceed the time until the next scan.
constexpr Duration kDeviceExitDelay = seconds(1);
// The grace period of a container whose device has returned, unless its service sets one. With the
// usual 10 s, a program that ignores the stop signal would follow its device too late.
constexpr Duration kDeviceGracePeriod = seconds(2);

std::optional<std::string> wait_for_devices(const NodeDevices& node, const LocalTasks& tasks,
                                            const LocalTask& local) {
  const DeviceList& wanted = local.devices.named;
  if (wanted.empty()) return std::nullopt;
  const DeviceMapping* const absent = unreported_device(node.inventory(), wanted);
  if (absent != nullptr || node.fingerprint(wanted) == 0)
    return "waiting for device " + (absent != nullptr ? *absent : wanted.front()).host;
  if (const DeviceMapping* const taken = tasks.taken_device(node.inventory(), wanted))
    return "waiting until another task has closed device " + taken->host;
  return std::nullopt;
}

void resolve_device_paths(const DeviceInventory& present, ports::ContainerConfig& config) {
  for (DeviceMapping& mapping : config.settings.devices) {
    // Without udev, or before it has made the link, a by-id name is not a file.
    const NodeDevice* const device = find_device(present, mapping.host);
    if (device == nullptr || !has_identity(mapping.host)) continue;
    // libusb opens a device by its numbers.
    if (device->kind == DeviceClass::kUsb && mapping.container == mapping.host)
      mapping.container = device->path;
    mapping.host = device->path;
  }
}

DeviceActions follow_devices(Instant now, const NodeDevices& node, LocalTask& local) {
  TaskDevices& devices = local.devices;
  if (devices.fingerprint == 0) return {};
  const uint64_t present = node.fingerprint(devices.named);
  const bool is_absent =
      present != 0 && unreported_device(node.inventory(), devices.named) != nullptr;
  devices.were_absent = devices.were_absent || is_absent;
  const bool has_changed = devices.were_absent || (present != 0 && present != devices.fingerprint);
  if (owns_process(local.container)) {
    DeviceActions actions;
    // Without the device, the program may still do its other work.
    if (has_changed && present != 0 && !is_absent && !std::exchange(devices.are_replaced, true)) {
      if (!local.task.spec->container.stop_grace_period) devices.kill_at = now + kDeviceGracePeriod;
      actions.stops = local.container != ContainerPhase::kStopping;
    }
    actions.kills = now >= devices.kill_at;
    if (actions.kills) devices.kill_at = kNever;
    actions.next_at = devices.kill_at;
    return actions;
  }
  const bool has_ended = is_terminal(local.status.state) && wants_to_run(local.task) &&
                         !is_terminal(local.task.status.state);
  const bool restarts = has_ended && (has_changed || devices.are_replaced);
  devices.report_at = earlier(devices.report_at, now + kDeviceExitDelay);
  if (has_ended && !restarts && now < devices.report_at) return {.next_at = devices.report_at};
  devices = {std::move(devices.named)};
  return {.restarts = restarts};
}

}  // namespace es::agent
