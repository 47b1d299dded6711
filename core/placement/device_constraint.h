#pragma once
// DeviceConstraint: the nodes on which a task finds its devices
// (docs/internals/design/tasks.md#devices).

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/model/task_devices.h"
#include "core/placement/candidate.h"
#include "core/state/draft.h"

namespace es::placement {

struct DeviceConstraint {
  DeviceList devices;                    // empty: any node will do
  std::optional<DeviceBinding> binding;  // no other node is possible
  NodeId last_node;  // of the slot's binding under another placement; it is chosen if it passes
  // The nodes on which another task has one of the serial devices, and what they do: "has
  // device /dev/ttyUSB0 in use by task zigbee.1"
  std::map<NodeId, std::string> in_use;

  bool is_present_on(const Node& node) const {
    return (!binding || binding->node_id == node.id) &&
           unreported_device(node.devices, devices) == nullptr;
  }
  // Returns true if a ready node has not said yet whether it has the devices, and could be chosen.
  bool awaits_report(const std::vector<Candidate>& candidates) const;
  // "device /dev/ttyUSB0", "devices /dev/i2c-1, /dev/gpiochip0"
  std::string text() const;
};

// Returns the constraint for a task that needs a node.
DeviceConstraint device_constraint_of(const state::Draft& draft, const Task& task);

// Returns true if the task names devices, and an earlier task of its slot has had a node.
bool reclaims_devices(const state::Draft& draft, const Task& task);

}  // namespace es::placement
