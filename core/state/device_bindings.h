#pragma once
// Device bindings: a path such as /dev/i2c-1 exists on many nodes, but means other wires on each.
// So a slot that names one stays on its first node (docs/internals/design/tasks.md#devices).

#include <cstdint>

#include <functional>

#include "core/state/draft.h"

namespace es::state {

// Bounds the size of a service. Slot N + kMaxBoundSlots shares the binding of slot N.
constexpr uint64_t kMaxBoundSlots = 512;

// Returns the binding that holds for the task, or null. It points into `service`.
const DeviceBinding* device_binding_of(const Service& service, const Task& task);

// Returns the node of the slot's newest binding, whatever its placement was; empty: there is none.
NodeId last_bound_node(const Service& service, const Task& task);

// Binds the task's slot to the task's node, for tasks with the placement and the devices of `spec`.
// No effect for a global service, or if all these devices have an identity.
void bind_devices(Draft& draft, const Task& task, const TaskSpec& spec);

// Calls `change` for each binding to `node`, and writes the result.
void change_device_bindings(Draft& draft, NodeId node,
                            const std::function<void(DeviceBinding&)>& change);

// Returns the binding's node or, if that has been removed, the node that has its name now.
NodeId wired_node(const Draft& draft, const DeviceBinding& binding);

}  // namespace es::state
