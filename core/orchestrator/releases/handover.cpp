#include "core/orchestrator/releases/handover.h"

#include "core/allocator/ports.h"
#include "core/model/restart_policy.h"
#include "core/orchestrator/slot.h"
#include "core/placement/filter.h"
#include "core/state/dirty.h"
#include "core/state/prefetch.h"

namespace es::orchestrator {

namespace {

bool is_over(const Round& round, const Task& task) {
  return is_terminal(task.status.state) || is_on_invalid_node(round, task) ||
         is_stopped_as_unhealthy(task, task.status);
}

// The scheduler's error may be from before a node became ready, so the filters are asked again, with the
// room that the node keeps for other slots. While other tasks move for the successor, one of them may
// still need its room back.
bool needs_room_of(const Round& round, const Task& successor, const Task& old) {
  using enum placement::Filter;
  const state::Draft& draft = round.draft;
  if (!state::needs_node(successor) || successor.status.err.empty() ||
      successor.status.reason == TaskReason::kAwaitsMoves ||
      round.liveness.of(old.node_id) != NodeState::kReady ||
      !placement::fits_in_place_of(draft, successor, old))
    return false;
  const placement::Candidates candidates(draft, round.liveness);
  const auto index = candidates.index_of(old.node_id);
  if (!index) return false;
  placement::Candidate node = candidates.all()[*index];
  node.has_inventory = true;
  const placement::Request request = placement::request_for(draft, successor);
  if (!placement::first_failure(request, node, {kDataPath})) return false;
  node.drafted.remove(old);
  return !placement::first_failure(request, node, {kFreeDevices, kDataPath});
}

void finish_handover(Round& round, const Service& service, const Task& old, const Task& successor) {
  const bool is_waiting = successor.desired_state == TaskState::kReady;
  if (state::is_dirty(service, successor, round.draft.node(successor.node_id).get())) {
    if (is_waiting || is_serving(old.status)) round.set_desired(successor, TaskState::kShutdown);
  } else if (is_over(round, successor)) {
    round.set_desired(has_done_its_work(successor) ? old : successor, TaskState::kShutdown);
  } else if (needs_room_of(round, successor, old)) {
    round.set_desired(old, TaskState::kShutdown);
    Service noted = service;
    if (state::starts_first(round.draft, service))
      noted.rollout->handover = Handover::kStartFirstWithoutRoom;
    round.draft.put(std::move(noted));
  } else if (is_waiting && successor.status.state >= TaskState::kReady &&
             !state::starts_first(round.draft, service)) {
    round.set_desired(old, TaskState::kShutdown);
  }
}

// A published port has one target for all tasks, so the old ones stop when it changes.
void switch_ports(Round& round, Service service) {
  const std::vector<PublishedPort> old =
      std::exchange(service.endpoint.ports, allocator::choose_ports(round.draft, service));
  if (old == service.endpoint.ports) return;
  const bool has_other_target = std::ranges::any_of(service.endpoint.ports, [&](const auto& port) {
    const auto before = std::ranges::find(old, key_of(port), key_of);
    return port.mode == PublishMode::kIngress && before != old.end() &&
           before->target != port.target;
  });
  for (const state::Ref<Task>& task : round.draft.tasks_of_service(service.id)) {
    if (has_other_target && is_serving(task->status) &&
        state::is_dirty(service, *task, round.draft.node(task->node_id).get()))
      round.set_desired(*task, TaskState::kShutdown);
  }
  round.draft.put(std::move(service));
}

}  // namespace

void finish_handovers(Round& round, const Service& service) {
  for (const Slot& slot : slots_of(service, round.draft.tasks_of_service(service.id))) {
    const Task* old = nullptr;
    for (const state::Ref<Task>& task : slot.tasks) {
      if (task->desired_state > TaskState::kRunning) continue;
      if (old != nullptr && task->replaces != old->id)
        finish_handover(round, service, *old, *task);
      else if (old == nullptr && task->desired_state == TaskState::kRunning &&
               !is_over(round, *task))
        old = task.get();
    }
  }
  switch_ports(round, *round.draft.service(service.id));
}

}  // namespace es::orchestrator
