#pragma once
// Finds the devices of this machine in /dev and /sys. It needs no udev. It blocks, because the
// kernel locks a USB device while it sets it up.

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/model/node_device.h"

namespace es::board {

struct DeviceScanHooks {
  // Called for each directory whose entries matter, before they are read.
  std::function<void(const std::string& directory)> watch;
  // Returns the paths of the devices of a CDI name; nothing: the name is unknown.
  std::function<std::optional<std::vector<std::string>>(const std::string& name)> resolve_cdi;
};

// Returns the devices of all classes, and those to which `names` lead. `names`: sorted.
DeviceScan scan_devices(std::vector<std::string> names, const DeviceScanHooks& hooks);

}  // namespace es::board
