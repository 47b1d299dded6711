#include <algorithm>
#include <map>

#include "core/model/task_devices.h"
#include "core/orchestrator/reconcile.h"
#include "core/orchestrator/slot_versions.h"
#include "core/state/constraint.h"
#include "core/state/reservations.h"

namespace es::orchestrator {

namespace {

using state::Ref;

void shut_down(Round& round, const Slot& slot) {
  for (const Ref<Task>& task : slot.tasks) round.evict(*task);
}

bool is_wanted_on(const Round& round, const Service& service, const Node& node) {
  return state::runs_tasks(node) && !is_invalid_node(round, &node) &&
         state::meets_constraints(service.spec.task->placement.constraints, node);
}

// Returns true if a container of the slot was started with these devices, and should go on.
bool runs_with(const Slot& slot, const DeviceList& devices) {
  return std::ranges::any_of(slot.tasks, [&](const Ref<Task>& task) {
    return task->desired_state <= TaskState::kRunning && container_runs(task->status) &&
           devices_of(*task->spec) == devices;
  });
}

// Tasks on a paused node are left alone, whatever happens to the service or to the node's labels.
bool is_paused_node(const Round& round, const Node& node) {
  return node.spec.availability == NodeAvailability::kPause && !is_invalid_node(round, &node);
}

void restart_on_nodes(Round& round, RestartSupervisor& restarts, const Service& service) {
  for (const Ref<Task>& task : round.draft.tasks_of_service(service.id)) {
    if (task->desired_state > TaskState::kRunning || !is_terminal(task->status.state)) continue;
    const Ref<Node> node = round.draft.node(task->node_id);
    if (node && is_paused_node(round, *node))
      round.set_desired(*task, TaskState::kShutdown);
    else if (node && is_wanted_on(round, service, *node))
      restarts.restart(round, service, *task);
  }
}

}  // namespace

void reconcile_global(Round& round, RestartSupervisor& restarts, UpdateSupervisor& updates,
                      ServiceId id) {
  updates.monitor_failures(round, *round.draft.service(id));
  finish_prefetches(round, *round.draft.service(id));
  restart_on_nodes(round, restarts, *round.draft.service(id));
  restarts.restart_old_versions(round, id);
  const Ref<Service> service = round.draft.service(id);

  std::map<NodeId, Slot> slots;
  for (Slot& slot : slots_of(*service, round.draft.tasks_of_service(id))) {
    const NodeId node = slot.key.node;
    slots.emplace(node, std::move(slot));
  }
  const DeviceList devices = devices_of(*service->spec.task);
  std::vector<Slot> occupied;
  for (const Ref<Node>& node : round.draft.nodes()) {
    const auto it = slots.find(node->id);
    if (is_paused_node(round, *node)) {
      slots.erase(node->id);
      continue;
    }
    if (!is_wanted_on(round, *service, *node)) continue;
    if (missing_device(node->devices, devices)) {
      if (it != slots.end() && runs_with(it->second, devices)) slots.erase(it);
      continue;
    }
    Slot slot = it == slots.end() ? Slot{{id, 0, node->id}, {}} : std::move(it->second);
    if (it != slots.end()) slots.erase(it);
    if (std::ranges::any_of(slot.tasks, &Task::may_resume)) continue;  // until the node reports
    const Ref<Task> last = slot.tasks.empty() ? nullptr : slot.tasks.back();
    if (last) slot.tasks = restarts.updatable_tasks(round, *service, slot);
    if (slot.tasks.empty()) {
      if (unreported_device(node->devices, devices)) continue;  // until the node has looked
      // Ready, not running: on a node that has come back, the previous task may still be stopping.
      Task task = new_task(round, *service, slot.key, TaskState::kReady);
      if (last) keep_untouched_version(round, *service, *last, task);
      round.draft.put(std::move(task));
    } else {
      occupied.push_back(std::move(slot));
    }
  }
  // Nodes that are gone, down or drained, no longer satisfy the constraints, or lack a device.
  for (const auto& [node, slot] : slots) shut_down(round, slot);
  updates.advance(round, *service, occupied);
}

}  // namespace es::orchestrator
