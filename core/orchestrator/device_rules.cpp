#include "core/orchestrator/device_rules.h"

#include <algorithm>
#include <map>
#include <utility>

#include "core/model/restart_policy.h"
#include "core/model/task_devices.h"
#include "core/placement/filter.h"
#include "core/state/device_bindings.h"
#include "core/state/dirty.h"
#include "core/state/reservations.h"

namespace es::orchestrator {

void record_devices(state::Draft& draft, NodeId id, const DeviceInventory& reported) {
  const state::Ref<Node> known = draft.node(id);
  if (!known || known->devices == reported) return;
  Node node = *known;
  node.devices = reported;
  draft.put(std::move(node));
}

bool has_lost_device(const Round& round, const Task& task) {
  const state::Draft& draft = round.draft;
  if (!names_devices(*task.spec) || !state::holds_reservation(task) ||
      task.desired_state > TaskState::kComplete ||
      (runs_once(task) && task.status.state >= TaskState::kStarting))
    return false;
  const state::Ref<Node> node = draft.node(task.node_id);
  if (!node || missing_device(node->devices, devices_of(*task.spec)) == nullptr) return false;
  if (!container_runs(task.status)) return true;
  const placement::Request request = placement::request_for(draft, task);
  return task.slot != 0 &&
         std::ranges::any_of(
             placement::Candidates(draft, round.liveness).all(), [&](const auto& other) {
               return !placement::first_failure(request, other, {placement::Filter::kVolumes});
             });
}

void reconcile_devices(Round& round, RestartSupervisor& restarts, ServiceId id) {
  const state::Ref<Service> service = round.draft.service(id);
  const TaskSpec& wanted = *service->spec.task;
  if (!names_devices(wanted) &&
      !(service->previous_spec && names_devices(*service->previous_spec->task)))
    return;
  std::map<uint64_t, state::Ref<Task>> staying;  // the newest one of each slot
  for (const state::Ref<Task>& task : round.draft.tasks_of_service(id)) {
    if (has_lost_device(round, *task)) {
      if (is_global(*service))
        round.evict(*task);
      else
        restarts.restart(round, *service, *task);
    } else if (service->spec.mode.replicated && state::holds_reservation(*task) &&
               task->desired_state <= TaskState::kRunning && !is_on_invalid_node(round, *task) &&
               !state::is_dirty(*service, *task, round.draft.node(task->node_id).get())) {
      state::Ref<Task>& newest = staying[task->slot];
      if (!newest || is_older(*newest, *task)) newest = task;
    }
  }
  for (const auto& [slot, task] : staying) state::bind_devices(round.draft, *task, wanted);
}

bool holds_needed_device(const state::Draft& draft, const Service& service, const Slot& slot) {
  const DeviceList wanted = devices_of(*service.spec.task);
  return !wanted.empty() && std::ranges::any_of(slot.tasks, [&](const state::Ref<Task>& task) {
    const state::Ref<Node> node = draft.node(task->node_id);
    if (!node) return false;
    // A name that the node has not reported yet may turn out to be the same device.
    const DeviceList held = devices_of(*task->spec);
    return contested_device(node->devices, unreported_device(node->devices, wanted) ? held : wanted,
                            held) != nullptr;
  });
}

}  // namespace es::orchestrator
