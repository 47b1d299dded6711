#include "core/state/device_bindings.h"

#include <algorithm>
#include <utility>

#include "core/base/ascii.h"
#include "core/base/hash.h"

namespace es::state {
namespace {

// Only what users write counts, and not the order of constraints: clients sort these, and add the
// platforms of each new image.
uint64_t placement_hash_of(const TaskSpec& spec) {
  Hash64 hash;
  uint64_t constraints = 0;
  for (const std::string& constraint : spec.placement.constraints) {
    Hash64 one;
    one.add(constraint);
    constraints += one.value();
  }
  hash.add(constraints);
  for (const PlacementPreference& one : spec.placement.preferences) hash.add(one.spread.descriptor);
  hash.add(spec.placement.max_replicas);
  return hash.value() >> 32;  // numbers of JSON have 53 bits
}

// The slots of a job do not return.
uint64_t bound_slot_of(const Service& service, const Task& task) {
  return service.spec.mode.replicated ? task.slot % kMaxBoundSlots : 0;
}

// The device with which a VPN makes its tunnel has no wires, and is the same on every node.
bool depends_on_wiring(const DeviceMapping& device) {
  return !has_identity(device.host) && device.host != "/dev/net/tun";
}

const DeviceBinding* find_device_binding(const Service& service, uint64_t slot,
                                         const TaskSpec& spec) {
  const uint64_t placement = placement_hash_of(spec);
  for (const DeviceBinding& binding : service.device_bindings) {
    if (binding.slot == slot && binding.placement_hash == placement &&
        std::ranges::count(devices_of(spec), binding.device, &DeviceMapping::host) > 0)
      return &binding;
  }
  return nullptr;
}

}  // namespace

const DeviceBinding* device_binding_of(const Service& service, const Task& task) {
  if (std::ranges::none_of(devices_of(*task.spec), depends_on_wiring)) return nullptr;
  return find_device_binding(service, bound_slot_of(service, task), *task.spec);
}

NodeId last_bound_node(const Service& service, const Task& task) {
  NodeId node;
  for (const DeviceBinding& binding : service.device_bindings) {
    if (binding.slot == bound_slot_of(service, task)) node = binding.node_id;
  }
  return node;
}

void bind_devices(Draft& draft, const Task& task, const TaskSpec& spec) {
  const Ref<Service> service = draft.service(task.service_id);
  if (!service || service->spec.mode.global || service->spec.mode.global_job) return;
  const DeviceList devices = devices_of(spec);
  const auto plain = std::ranges::find_if(devices, depends_on_wiring);
  if (plain == devices.end()) return;
  const uint64_t slot = bound_slot_of(*service, task);
  const DeviceBinding* const known = find_device_binding(*service, slot, spec);
  if (known != nullptr && (known->node_id == task.node_id || task.slot >= kMaxBoundSlots)) return;

  Service bound = *service;
  const uint64_t placement = placement_hash_of(spec);
  const uint64_t current = placement_hash_of(*bound.spec.task);
  // A rollback returns to the nodes of the previous placement.
  const uint64_t previous =
      bound.previous_spec ? placement_hash_of(*bound.previous_spec->task) : current;
  std::erase_if(bound.device_bindings, [&](const DeviceBinding& one) {
    return one.slot == slot && (one.placement_hash == placement ||
                                (one.placement_hash != current && one.placement_hash != previous));
  });
  bound.device_bindings.push_back({slot, placement, task.node_id, plain->host});
  draft.put(std::move(bound));
}

void change_device_bindings(Draft& draft, NodeId node,
                            const std::function<void(DeviceBinding&)>& change) {
  for (const Ref<Service>& known : draft.services()) {
    if (!std::ranges::contains(known->device_bindings, node, &DeviceBinding::node_id)) continue;
    Service service = *known;
    for (DeviceBinding& binding : service.device_bindings) {
      if (binding.node_id == node) change(binding);
    }
    draft.put(std::move(service));
  }
}

NodeId wired_node(const Draft& draft, const DeviceBinding& binding) {
  if (binding.former_name.empty()) return binding.node_id;
  for (const Ref<Node>& node : draft.nodes()) {
    if (equal_ignoring_case(node->description.hostname, binding.former_name)) return node->id;
  }
  return binding.node_id;
}

}  // namespace es::state
