#include "core/orchestrator/enforcer.h"

#include <algorithm>

#include "core/orchestrator/slot.h"
#include "core/placement/volume_constraint.h"
#include "core/state/affinity.h"
#include "core/state/constraint.h"
#include "core/state/reservations.h"

namespace es::orchestrator {

namespace {

using state::Ref;

constexpr const char* kMessage = "task rejected by constraint enforcer";
constexpr const char* kEvictionError = "assigned node no longer meets constraints";

// Returns true if this draft changed the node so that it no longer satisfies the constraints, or
// made it active again.
bool newly_violates(const Round& round, const std::vector<std::string>& constraints, NodeId id) {
  const Ref<Node> before = round.draft.base().node(id);
  return before && (before->spec.availability != NodeAvailability::kActive ||
                    state::meets_constraints(constraints, *before));
}

// If the node violates only the service's new constraints, the task is out of date, and the update
// replaces it at its own pace. If it violates only the task's old constraints, the task is as good
// as a new one. After a change of the node, only the new constraints count (SwarmKit:
// constraint_enforcer.go), because an update that the node satisfied has left its tasks as they
// were.
bool violates_constraints(const Round& round, const Task& task, const Node& node) {
  const bool violates_old = !state::meets_constraints(task.spec->placement.constraints, node);
  const Ref<Service> service = round.draft.service(task.service_id);
  if (!service) return violates_old;
  const std::vector<std::string>& current = service->spec.task->placement.constraints;
  return !state::meets_constraints(current, node) &&
         (violates_old || newly_violates(round, current, node.id));
}

// A task that is being stopped will release its resources.
bool keeps_reservation(const Task& task) {
  return state::holds_reservation(task) && task.desired_state <= TaskState::kComplete;
}

void evict(Round& round, RestartSupervisor& restarts, const Task& task) {
  Task evicted = task;
  evicted.status.timestamp = round.wall;
  evicted.status.message = kMessage;
  evicted.status.err = kEvictionError;
  evicted.status.reason = TaskReason::kEvicted;
  round.draft.put(evicted);
  const Ref<Service> service = round.draft.service(task.service_id);
  if (service)
    restarts.restart(round, *service, evicted);
  else
    round.set_desired(evicted, TaskState::kShutdown);
}

// A task stays where its own data is, and while the node of its group could not take it. An implied
// affinity only places new tasks.
void enforce_affinity(Round& round, RestartSupervisor& restarts, const ServiceSpec& spec) {
  const Ref<Node> home = round.draft.node(state::affinity_node(round.draft, spec));
  if (!home || round.liveness.of(home->id) != NodeState::kReady ||
      home->spec.availability != NodeAvailability::kActive)
    return;
  for (const Ref<Service>& service : state::affinity_group(round.draft, spec)) {
    for (const Ref<Task>& task : round.draft.tasks_of_service(service->id)) {
      const bool may_finish = task->job_iteration && !is_guest(*task->spec);
      if (keeps_reservation(*task) && task->node_id != home->id && !may_finish &&
          state::has_affinity(round.draft, *task) &&
          !state::has_implied_affinity(round.draft, *task) &&
          placement::volume_constraint_of(round.draft, *task).allows(home->id))
        evict(round, restarts, *task);
    }
  }
}

}  // namespace

void enforce_on_node(Round& round, RestartSupervisor& restarts, NodeId id) {
  const Ref<Node> node = round.draft.node(id);
  if (!node || node->spec.availability != NodeAvailability::kActive) return;
  std::vector<Ref<Task>> tasks = round.draft.tasks_of_node(id);
  std::sort(tasks.begin(), tasks.end(),
            [](const Ref<Task>& a, const Ref<Task>& b) { return is_older(*a, *b); });
  const Resources offer = state::allocatable(*node);
  Resources taken;
  for (const Ref<Task>& task : tasks) {
    if (!keeps_reservation(*task)) continue;
    const Resources& wanted = task->spec->resources.reservations;
    if (violates_constraints(round, *task, *node) || !state::fits(offer, taken, wanted))
      evict(round, restarts, *task);
    else
      state::add(taken, wanted);
  }
}

void enforce_on_service(Round& round, RestartSupervisor& restarts, ServiceId id) {
  const Ref<Service> service = round.draft.service(id);
  if (service) enforce_affinity(round, restarts, service->spec);
  if (!service || service->spec.task->placement.constraints.empty()) return;
  for (const Ref<Task>& task : round.draft.tasks_of_service(id)) {
    if (!keeps_reservation(*task)) continue;
    const Ref<Node> node = round.draft.node(task->node_id);
    if (!node || node->spec.availability != NodeAvailability::kActive) continue;
    if (violates_constraints(round, *task, *node)) evict(round, restarts, *task);
  }
}

TaskStatus status_to_record(const Task& task, TaskStatus seen) {
  seen.advice = {};  // only the scheduler may recommend a command
  if (task.status.reason != TaskReason::kEvicted || is_terminal(task.status.state)) return seen;
  seen.message = kMessage;
  seen.err = kEvictionError;
  seen.reason = TaskReason::kEvicted;
  if (is_terminal(seen.state)) seen.state = TaskState::kRejected;
  return seen;
}

}  // namespace es::orchestrator
