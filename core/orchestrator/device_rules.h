#pragma once
// What the devices of nodes mean for the tasks that have a node
// (docs/internals/design/tasks.md#devices).

#include "core/orchestrator/restart.h"
#include "core/orchestrator/round.h"
#include "core/orchestrator/slot.h"

namespace es::orchestrator {

// Writes the devices that a node has reported, if they have changed.
void record_devices(state::Draft& draft, NodeId id, const DeviceInventory& reported);

// Returns true if the task must leave its node, which reports one of its devices as missing. A
// container that runs stays until the device appears on a node that suits it apart from its volumes. That of a task that runs only once always
// stays: a job that writes firmware may reset its device.
bool has_lost_device(const Round& round, const Task& task);

// Replaces the tasks of the service that have lost a device. Binds those that stay where they are
// after a change of the placement.
void reconcile_devices(Round& round, RestartSupervisor& restarts, ServiceId id);

// Returns true if a task of the slot has a serial device that a task with the service's
// specification needs, so that the new one cannot start first.
bool holds_needed_device(const state::Draft& draft, const Service& service, const Slot& slot);

}  // namespace es::orchestrator
