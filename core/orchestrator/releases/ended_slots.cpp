#include "core/orchestrator/releases/ended_slots.h"

#include <algorithm>

#include "core/orchestrator/slot.h"
#include "core/state/constraint.h"
#include "core/state/dirty.h"

namespace es::orchestrator {

namespace {

bool has_slot_ended(const state::Draft& draft, const Service& service, const Slot& slot) {
  const auto should_work = [](const auto& task) {
    return task->desired_state <= TaskState::kComplete;
  };
  if (std::ranges::any_of(slot.tasks, should_work)) return false;
  const Task& last = *slot.tasks.back();
  if (last.desired_state != TaskState::kShutdown || last.is_suspended) return false;
  if (!is_terminal(last.status.state)) return false;
  const state::Ref<Node> node = draft.node(last.node_id);
  if (state::is_dirty(service, last, node.get()))
    return false;  // The updater replaces it in its turn.
  if (!is_global(service)) return true;
  // A global service also has slots on the nodes that it has left.
  if (last.status.state == TaskState::kShutdown || last.status.state == TaskState::kOrphaned)
    return false;
  return node && node->spec.availability == NodeAvailability::kActive &&
         state::meets_constraints(service.spec.task->placement.constraints, *node);
}

std::vector<Slot> ended_slots(const state::Draft& draft, const Service& service) {
  if (is_job(service)) return {};
  std::vector<Slot> slots = slots_of(service, draft.tasks_of_service(service.id));
  std::erase_if(slots, [&](const Slot& slot) { return !has_slot_ended(draft, service, slot); });
  return slots;
}

}  // namespace

bool has_ended_slots(const state::Draft& draft, const Service& service) {
  return !ended_slots(draft, service).empty();
}

void start_ended_slots(state::Draft& draft, const Service& service) {
  for (const Slot& slot : ended_slots(draft, service)) {
    Task last = *slot.tasks.back();
    last.is_suspended = true;
    draft.put(std::move(last));
  }
}

}  // namespace es::orchestrator
