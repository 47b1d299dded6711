#include "core/model/task_devices.h"

#include <algorithm>

namespace es {

bool names_devices(const TaskSpec& spec) {
  // A lookup would allocate its key, and this runs for each change of each task.
  return std::ranges::any_of(spec.container.labels, [](const auto& label) {
    return label.first == std::string_view(kDevicesLabel) ||
           label.first == std::string_view(kSharedDevicesLabel);
  });
}

DeviceList devices_of(const TaskSpec& spec) {
  return names_devices(spec) ? task_settings_of(spec.container.labels).devices : DeviceList();
}

bool has_identity(std::string_view device_name) {
  return device_name.find("/by-id/") != device_name.npos;
}

const NodeDevice* find_device(const DeviceInventory& node, std::string_view name) {
  const NodeDevice* found = nullptr;
  for (const NodeDevice& device : node.devices) {
    if (device.path == name) return &device;
    if (found == nullptr && device.has_name(name)) found = &device;
  }
  return found;
}

const DeviceMapping* unreported_device(const DeviceInventory& node, const DeviceList& wanted) {
  for (const DeviceMapping& one : wanted) {
    if (find_device(node, one.host) == nullptr) return &one;
  }
  return nullptr;
}

const DeviceMapping* missing_device(const DeviceInventory& node, const DeviceList& wanted) {
  for (const DeviceMapping& one : wanted) {
    if (std::ranges::count(node.missing, one.host) > 0) return &one;
  }
  return nullptr;
}

const DeviceMapping* contested_device(const DeviceInventory& node, const DeviceList& wanted,
                                      const DeviceList& held) {
  for (const NodeDevice& device : node.devices) {
    if (device.kind != DeviceClass::kSerial) continue;
    for (const DeviceMapping& one : wanted) {
      if (!device.has_name(one.host)) continue;
      for (const DeviceMapping& other : held) {
        if (device.has_name(other.host) && !(one.is_shared && other.is_shared)) return &one;
      }
    }
  }
  return nullptr;
}

}  // namespace es
