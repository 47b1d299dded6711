#pragma once
// The rules by which a task waits for its devices, and follows them when they change
// (docs/internals/design/tasks.md#devices).

#include "core/agent/local_tasks.h"
#include "core/agent/node_devices.h"

namespace es::agent {

// Returns the status message of a task whose devices are absent, or are used by another task.
std::optional<std::string> wait_for_devices(const NodeDevices& node, const LocalTasks& tasks,
                                            const LocalTask& local);

// Replaces the stable names of devices in `config` by the files that they stand for now.
void resolve_device_paths(const DeviceInventory& present, ports::ContainerConfig& config);

// What must be done to the container of a task.
struct DeviceActions {
  bool stops = false;
  bool kills = false;
  bool restarts = false;
  Instant next_at = kNever;  // when to ask again
};

// Compares the devices of the node with those that the container has, and updates `local.devices`.
DeviceActions follow_devices(Instant now, const NodeDevices& node, LocalTask& local);

}  // namespace es::agent
