#pragma once
// The devices that a task names, compared with those that a node has. The leader and the agent use
// the same rules.

#include <string_view>
#include <vector>

#include "core/model/node_device.h"
#include "core/model/task_settings.h"
#include "core/model/task_spec.h"

namespace es {

using DeviceList = std::vector<DeviceMapping>;

// A quick test that parses nothing. If it returns false, devices_of() is empty.
bool names_devices(const TaskSpec& spec);
DeviceList devices_of(const TaskSpec& spec);

// Returns true if the name means the same device on every node: it is in a directory by-id.
bool has_identity(std::string_view device_name);

// These return a pointer into their arguments, or null if there is no such element.

// The device with this path, or else the first one with this alias.
const NodeDevice* find_device(const DeviceInventory& node, std::string_view name);
// The first of `wanted` that the node has not reported; it may not have looked for it yet.
const DeviceMapping* unreported_device(const DeviceInventory& node, const DeviceList& wanted);
// The first of `wanted` that the node has looked for in vain.
const DeviceMapping* missing_device(const DeviceInventory& node, const DeviceList& wanted);
// The first of `wanted` that is, under any name, a serial device in `held`. If both lists declare
// it shared, it does not count.
const DeviceMapping* contested_device(const DeviceInventory& node, const DeviceList& wanted,
                                      const DeviceList& held);

}  // namespace es
