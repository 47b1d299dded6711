#include "core/scheduler/forecast.h"

#include <algorithm>

#include "core/base/prng.h"
#include "core/model/limits.h"
#include "core/scheduler/round.h"
#include "core/state/constraint.h"
#include "core/state/new_task.h"
#include "core/state/reservations.h"

namespace es::scheduler {

namespace {

using state::Draft, state::Ref;

// Gives the service its new specification, and a pending task in each slot that gets a new one.
void add_new_tasks(Draft& draft, const state::Liveness& liveness, const ServiceSpec& spec,
                   Prng& prng) {
  const Ref<Service> known = draft.service_by_name(spec.name);
  Service service = known ? *known : Service();
  if (!known) service.id = ServiceId::draw(prng);
  service.spec = spec;
  service.stopped_by = StoppedBy::kNobody;
  draft.put(service);
  const bool is_on_each_node = spec.mode.global || spec.mode.global_job;
  const uint64_t slot_count = spec.mode.replicated_job
                                  ? spec.mode.replicated_job->max_concurrent.value_or(1)
                                  : std::min<uint64_t>(slot_count_of(spec.mode), kMaxTasksPerNode);
  std::set<std::pair<uint64_t, NodeId>> slots;
  for (uint64_t slot = 1; slot <= slot_count && !is_on_each_node; ++slot) slots.insert({slot, {}});
  for (const Ref<Node>& node : is_on_each_node ? draft.nodes() : std::vector<Ref<Node>>()) {
    if (liveness.of(node->id) == NodeState::kReady &&
        state::meets_constraints(spec.task->placement.constraints, *node))
      slots.insert({0, node->id});
  }
  for (const Ref<Task>& task : draft.tasks_of_service(service.id)) {
    const bool stays = task->spec == spec.task && state::holds_reservation(*task) &&
                       slots.erase({task->slot, is_on_each_node ? task->node_id : NodeId()}) > 0;
    if (!stays) draft.remove(task->id);
  }
  for (const auto& [slot, node] : slots) {
    Task task = state::new_task_of(service, TaskId::draw(prng), {});
    task.slot = slot;
    task.node_id = node;
    task.desired_state = TaskState::kRunning;
    draft.put(std::move(task));
  }
}

// Places the tasks that the draft has added, and appends those without room.
void find_misfits(Draft& draft, const state::Liveness& liveness, std::vector<Ref<Task>> movable,
                  std::vector<Misfit>& misfits) {
  const FailureTracker failures;
  const RoomMoves moves;
  const PendingQueue queue(draft);
  const auto unplaced = Round(draft, liveness, failures, {}, {}, false, moves)
                            .place_groups(queue, queue.drafted_groups(), {});
  placement::Candidates candidates(draft, liveness);
  std::erase_if(movable, [&](const Ref<Task>& task) { return !draft.task(task->id); });
  for (const auto& [group, first] : unplaced) {
    if (possible_nodes(draft, liveness, candidates, *first).empty()) continue;
    size_t count = 0;
    queue.each(group, [&](const Ref<Task>& task) {
      if (!draft.writes(task->id) || !state::needs_node(*draft.task(task->id))) return true;
      const auto plan =
          count > 0 ? std::nullopt : plan_room(draft, liveness, candidates, *task, movable);
      count += !plan;
      for (const PlannedMove& move : plan ? plan->moves : std::vector<PlannedMove>()) {
        apply_move(candidates, move);
        std::erase(movable, move.task);
      }
      if (plan) candidates.add(assigned_to(*task, plan->node));
      return true;
    });
    if (count == 0) continue;
    if (misfits.empty() || misfits.back().service != first->service_name) {
      const std::string amounts =
          placement::missing_resources(placement::request_for(draft, *first), candidates);
      misfits.push_back({first->service_name, 0,
                         amounts.empty()
                             ? "no node has room for it and the services that share its node"
                             : amounts.substr(2)});
    }
    misfits.back().task_count += count;
  }
}

}  // namespace

std::vector<Misfit> forecast_misfits(Draft draft, const state::Liveness& liveness,
                                     const StackRelease& release) {
  Prng prng(0xf07e);  // for IDs that are never stored
  const std::vector<Ref<Task>> movable = movable_tasks(draft, liveness);
  for (const std::string& name : release.pruned) {
    const Ref<Service> old = draft.service_by_name(name);
    if (!old) continue;
    for (const Ref<Task>& task : draft.tasks_of_service(old->id)) draft.remove(task->id);
    draft.remove(old->id);
  }
  std::vector<Misfit> misfits;
  std::vector<const ServiceSpec*> lasting;
  for (size_t i = 0; i < release.plans.size(); ++i) {
    const ServiceSpec& spec = release.services[i];
    if (release.plans[i].change == ServiceChange::kNone) continue;
    if (!release.plans[i].is_step && !spec.mode.replicated_job && !spec.mode.global_job) {
      lasting.push_back(&spec);
      continue;
    }
    // A step or a job gives its room back, so it is tried by itself.
    Draft alone = draft;
    add_new_tasks(alone, liveness, spec, prng);
    find_misfits(alone, liveness, movable, misfits);
  }
  for (const ServiceSpec* spec : lasting) add_new_tasks(draft, liveness, *spec, prng);
  find_misfits(draft, liveness, movable, misfits);
  std::ranges::sort(misfits, {}, &Misfit::service);
  return misfits;
}

}  // namespace es::scheduler
