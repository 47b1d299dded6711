#pragma once
// The names that we use in the kernel.

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/id.h"

namespace es::dataplane {

// Our nftables table, on the node and in the namespace of each task.
constexpr const char* kTable = "edgeswarm";
// The names of the devices of tasks on this node begin with this.
constexpr const char* kTaskDevicePrefix = "es-";
// The prefix for tasks that are only in internal networks. No task ID contains "_".
constexpr const char* kConfinedDevicePrefix = "es-_";
// The VXLAN device, which leads to the tasks on other nodes.
constexpr const char* kOverlayDevice = "edgeswarm";
// The WireGuard device of encrypted networks. Rules match both by the prefix kOverlayDevice.
constexpr const char* kEncryptedDevice = "edgeswarm-wg";

// The protocol of our routes and routing rules: RTPROT_KERNEL, because systemd-networkd removes
// foreign ones with any other.
constexpr uint8_t kRouteProtocol = 2;

// The label of the floating address ends with this, as in "eth0:es".
constexpr std::string_view kFloatingLabelSuffix = ":es";

inline bool is_floating_label(std::string_view label) {
  return label.ends_with(kFloatingLabelSuffix);
}

// Names of devices have at most 15 characters. The start of an ID is random.
inline std::string device_of(TaskId task, std::string prefix = kTaskDevicePrefix) {
  constexpr size_t kNameLength = 15;
  return (std::move(prefix) + task.to_string()).substr(0, kNameLength);
}

inline bool is_for_tasks(std::string_view device) {
  return device.starts_with(kTaskDevicePrefix) || device.starts_with(kOverlayDevice);
}

}  // namespace es::dataplane
