#pragma once
// The names that we use in the kernel.

#include <cstdint>
#include <string_view>

namespace es::dataplane {

// Also in the namespace of each task
constexpr const char* kTable = "edgeswarm";
// The names of the devices of tasks on this node begin with this.
constexpr const char* kTaskDevicePrefix = "es-";
// Those of tasks that cannot reach the outside world. No task ID contains this character.
constexpr const char* kConfinedDevicePrefix = "es-_";
// The device to the tasks on other nodes.
constexpr const char* kOverlayDevice = "edgeswarm";
// The same for encrypted networks. The name begins with that of the other device.
constexpr const char* kEncryptedDevice = "edgeswarm-wg";

// Of our routes and routing rules: RTPROT_KERNEL. Those of others are removed by systemd-networkd.
constexpr uint8_t kProtocol = 2;

inline bool is_for_tasks(std::string_view device) {
  return device.starts_with(kTaskDevicePrefix) || device.starts_with(kOverlayDevice);
}

}  // namespace es::dataplane
