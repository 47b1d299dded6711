#pragma once
// ScriptedDevices: the devices that are plugged into a simulated board. They outlast a power loss.

#include <map>
#include <string>
#include <vector>

#include "core/model/node_device.h"

namespace es::sim {

class ScriptedDevices {
 public:
  // Replaces a device with that path. Paths that begin with /dev/tty are serial devices, and those
  // that begin with /dev/i2c- are reported, too; all others only if they are named.
  void plug(const std::string& path, std::vector<std::string> aliases) {
    const DeviceClass kind = path.starts_with("/dev/tty")    ? DeviceClass::kSerial
                             : path.starts_with("/dev/i2c-") ? DeviceClass::kI2c
                                                             : DeviceClass::kOther;
    devices_[path] = {{path, kind, std::move(aliases)}, ++last_instance_};
  }
  void remove(const std::string& name) {
    std::erase_if(devices_, [&](const auto& one) { return one.second.device.has_name(name); });
  }

  DeviceScan scan() const {
    DeviceScan found{{}, names};
    for (const auto& [path, one] : devices_) {
      bool is_reported = one.device.kind != DeviceClass::kOther;
      for (const std::string& name : names) is_reported = is_reported || one.device.has_name(name);
      if (is_reported) found.devices.push_back(one);
    }
    return found;
  }

  std::vector<std::string> names;  // that the daemon looks for

 private:
  std::map<std::string, FoundDevice> devices_;
  uint64_t last_instance_ = 0;
};

}  // namespace es::sim
