#include "core/placement/device_constraint.h"

#include <algorithm>

#include "core/state/device_bindings.h"
#include "core/state/reservations.h"

namespace es::placement {
namespace {

constexpr size_t kMaxDevicesNamed = 4;  // keeps a pending reason short

// Returns an entry of DeviceConstraint::in_use; empty if the devices are free.
std::string use_of_devices(const state::Draft& draft, const Node& node, const Task& task,
                           const DeviceList& devices) {
  for (const state::Ref<Task>& other : draft.tasks_of_node(node.id)) {
    if (other->id == task.id || !state::holds_reservation(*other)) continue;
    const DeviceMapping* const taken =
        contested_device(node.devices, devices, devices_of(*other->spec));
    if (taken == nullptr) continue;
    return "has device " + taken->host + " in use by task " + other->service_name +
           (other->slot == 0 ? "" : "." + std::to_string(other->slot));
  }
  return {};
}

}  // namespace

bool DeviceConstraint::awaits_report(const std::vector<Candidate>& candidates) const {
  return !devices.empty() && std::ranges::any_of(candidates, [&](const Candidate& one) {
    const Node& node = *one.node;
    return one.state == NodeState::kReady && (!binding || binding->node_id == node.id) &&
           !is_present_on(node) && missing_device(node.devices, devices) == nullptr;
  });
}

std::string DeviceConstraint::text() const {
  std::string text = devices.size() == 1 ? "device " : "devices ";
  for (size_t i = 0; i < std::min(devices.size(), kMaxDevicesNamed); ++i)
    text += (i == 0 ? "" : ", ") + devices[i].host;
  return devices.size() > kMaxDevicesNamed ? text + ", …" : text;
}

DeviceConstraint device_constraint_of(const state::Draft& draft, const Task& task) {
  DeviceConstraint constraint;
  constraint.devices = devices_of(*task.spec);
  if (constraint.devices.empty()) return constraint;
  if (const state::Ref<Service> service = draft.service(task.service_id)) {
    if (const DeviceBinding* binding = state::device_binding_of(*service, task)) {
      constraint.binding = *binding;
      constraint.binding->node_id = state::wired_node(draft, *binding);
    }
    constraint.last_node = state::last_bound_node(*service, task);
  }
  for (const state::Ref<Node>& node : draft.nodes()) {
    if ((!task.node_id.empty() && task.node_id != node->id) || !constraint.is_present_on(*node))
      continue;
    if (std::string use = use_of_devices(draft, *node, task, constraint.devices); !use.empty())
      constraint.in_use[node->id] = std::move(use);
  }
  return constraint;
}

bool reclaims_devices(const state::Draft& draft, const Task& task) {
  return names_devices(*task.spec) &&
         std::ranges::any_of(draft.tasks_of_service(task.service_id), [&](const auto& other) {
           return other->slot == task.slot && other->status.state > TaskState::kAssigned &&
                  !other->node_id.empty() &&
                  (task.node_id.empty() || task.node_id == other->node_id);
         });
}

}  // namespace es::placement
