#pragma once
// The devices of a node, and the bindings of tasks to them
// (docs/internals/design/tasks.md#devices).

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"

namespace es {

// Different paths and CDI names in all services together. Each node watches all of them.
constexpr size_t kMaxDeviceNames = 256;
// Of one node. The devices that services name come first; further ones are omitted.
constexpr size_t kMaxNodeDevices = 512;

// A device of the class kOther is reported only while a service names it.
enum class DeviceClass : uint8_t { kOther, kSerial, kGpio, kI2c, kSpi, kVideo, kSound, kDri, kUsb };
constexpr auto enum_names(DeviceClass) {
  using enum DeviceClass;
  return std::array{
      EnumName{kOther, "other"}, EnumName{kSerial, "serial"}, EnumName{kGpio, "gpio"},
      EnumName{kI2c, "i2c"},     EnumName{kSpi, "spi"},       EnumName{kVideo, "video"},
      EnumName{kSound, "sound"}, EnumName{kDri, "dri"},       EnumName{kUsb, "usb"}};
}

struct NodeDevice {
  std::string path;  // of a device or a directory of them, without links; or a CDI name
  DeviceClass kind = DeviceClass::kOther;
  // Its by-id names first; then the links, directories and CDI names of services that lead to it
  std::vector<std::string> aliases = {};
  // Of the USB device to which it belongs; otherwise empty. The IDs have four hexadecimal digits.
  std::string vendor_id = {};
  std::string product_id = {};
  std::string serial_number = {};

  bool has_name(std::string_view name) const {
    return path == name || std::find(aliases.begin(), aliases.end(), name) != aliases.end();
  }

  static constexpr auto kFields = field_list(
      field(1, "Path", &NodeDevice::path), field(2, "Class", &NodeDevice::kind),
      field(3, "Aliases", &NodeDevice::aliases), field(4, "VendorID", &NodeDevice::vendor_id),
      field(5, "ProductID", &NodeDevice::product_id),
      field(6, "SerialNumber", &NodeDevice::serial_number));
  bool operator==(const NodeDevice&) const = default;
};

// A name that is in neither list is one that the node has not looked for yet.
struct DeviceInventory {
  std::vector<NodeDevice> devices;
  std::vector<std::string> missing;  // names that services use, and that lead to no device

  static constexpr auto kFields = field_list(field(1, "Devices", &DeviceInventory::devices),
                                             field(2, "Missing", &DeviceInventory::missing));
  bool operator==(const DeviceInventory&) const = default;
};

// What a node's host has found. It stays on the node.
struct FoundDevice {
  NodeDevice device;
  // Changes when the device is plugged in again, or gets another owner or mode. A container keeps
  // what it was given at its start.
  uint64_t instance = 0;
};
struct DeviceScan {
  std::vector<FoundDevice> devices;
  std::vector<std::string> names;  // that it has looked for, besides the classes; sorted
};

// Keeps a slot of a service on the node where it first used a device without an identity.
struct DeviceBinding {
  uint64_t slot = 0;            // 0 for all tasks of a job
  uint64_t placement_hash = 0;  // the binding holds only for tasks with this placement; 32 bits
  NodeId node_id;
  std::string device;  // and only while they name this device
  // The name of the node, once that has been removed. The next node of this name has its wires.
  std::string former_name = {};

  static constexpr auto kFields = field_list(
      field(1, "Slot", &DeviceBinding::slot),
      field(2, "PlacementHash", &DeviceBinding::placement_hash),
      field(3, "NodeID", &DeviceBinding::node_id), field(4, "Device", &DeviceBinding::device),
      field(5, "FormerName", &DeviceBinding::former_name, since(14)));
  bool operator==(const DeviceBinding&) const = default;
};

}  // namespace es
