#include "core/orchestrator/board_loss.h"

#include <algorithm>

#include "core/model/restart_policy.h"
#include "core/placement/filter.h"
#include "core/placement/source_check.h"
#include "core/state/affinity.h"
#include "core/state/new_task.h"
#include "core/state/reservations.h"
#include "core/state/volume_bindings.h"

namespace es::orchestrator {

namespace {

using state::Draft;
using state::Ref;

bool works(const Task& task) {
  return task.desired_state <= TaskState::kRunning && state::holds_reservation(task);
}

// Returns the data on the node that the task, or a service that must share its node, needs.
std::vector<Ref<VolumeCopy>> data_of(const Draft& draft, const Task& task, const Node& node) {
  std::vector<Ref<VolumeCopy>> copies;
  for (const std::string& name : state::bindable_volumes(draft, task, node.id, node.description))
    copies.push_back(state::copy_on(draft, name, node.id));
  std::ranges::copy(state::affinity_copies(draft, task), std::back_inserter(copies));
  std::erase_if(copies, [&](const Ref<VolumeCopy>& copy) {
    return !copy || copy->state != CopyState::kBound || copy->node_id != node.id;
  });
  return copies;
}

// Returns true if a node with these paths would refuse the task. `created`: those that it may create.
bool lacks_source(const HostPaths& paths, const TaskSpec& spec,
                  const std::vector<std::string>& created) {
  return std::ranges::any_of(bind_sources(spec), [&](const BindSource& source) {
    const HostPath* const found = find_path(paths, source.path);
    return found != nullptr && found->kind == HostPathKind::kMissing &&
           std::ranges::count(created, source.path) == 0;
  });
}

// Counts the successor on the first other node that can run it. Returns false if none can.
bool place_elsewhere(const Draft& draft, const state::Liveness& liveness,
                     placement::Candidates& candidates, const Task& task) {
  Task next = state::new_task_of(*draft.service(task.service_id), task.id, {});
  next.slot = task.slot;
  next.desired_state = TaskState::kRunning;
  const placement::Request request = placement::request_for(draft, next);
  const placement::SourceCheck sources(draft, liveness, candidates, next);
  std::vector<size_t> passing;
  for (size_t i = 0; i < candidates.all().size(); ++i) {
    const placement::Candidate& other = candidates.all()[i];
    if (other.node->id != task.node_id &&
        !placement::first_failure(request, other, {placement::Filter::kVolumes}))
      passing.push_back(i);
  }
  sources.forbid_empty_copies(passing);
  for (const size_t index : passing) {
    const NodeId other = candidates.all()[index].node->id;
    if (lacks_source(liveness.paths_of(other), *next.spec, sources.created_on(other))) continue;
    next.node_id = other;
    next.status.state = TaskState::kAssigned;
    candidates.add(next);
    return true;
  }
  return false;
}

// Returns an empty text if the slot would get a task on another node.
std::string why_stopped(const Draft& draft, const state::Liveness& liveness,
                        placement::Candidates& candidates, const Task& task, const Node& node,
                        bool loses_quorum) {
  const std::vector<Ref<VolumeCopy>> copies = data_of(draft, task, node);
  for (const Ref<VolumeCopy>& copy : copies) {
    if (copy->failover.state != FailoverState::kArmed) return "it needs " + copy->title();
  }
  if (task.slot == 0) return "it runs on no other board";
  if (loses_quorum) return "no manager can move it";
  if (task.spec->restart.condition == RestartCondition::kNone && !restarts_if_interrupted(task))
    return "its restart condition is none";
  // An armed failover keeps the room of its tasks.
  return !copies.empty() || place_elsewhere(draft, liveness, candidates, task)
             ? ""
             : "no other board can run it";
}

}  // namespace

BoardLoss forecast_loss(const Draft& draft, const state::Liveness& liveness, const Node& node) {
  BoardLoss loss;
  const std::vector<Ref<Node>> managers = draft.managers();
  const auto survivors = std::ranges::count_if(managers, [&](const Ref<Node>& manager) {
    return manager->id != node.id && liveness.of(manager->id) != NodeState::kDown;
  });
  loss.loses_quorum = node.manager && survivors <= std::ssize(managers) / 2;
  placement::Candidates candidates(draft, liveness);
  for (const Ref<Service>& service : draft.services()) {
    if (service->job_status || is_one_off(*service->spec.task)) continue;
    Ref<Task> local;
    bool runs_elsewhere = false;
    for (const Ref<Task>& task : draft.tasks_of_service(service->id)) {
      if (!works(*task)) continue;
      if (task->node_id == node.id)
        local = task;
      else if (liveness.of(task->node_id) != NodeState::kDown)
        runs_elsewhere = true;
    }
    if (!local) continue;
    const bool is_tied =
        service->data_rule != DataRule::kUnset && state::has_anonymous_data(*service);
    if (local->status.container.has_kept_volumes && !is_tied)
      loss.with_anonymous_volumes.push_back(service->spec.name);
    if (runs_elsewhere) continue;
    const std::string reason =
        why_stopped(draft, liveness, candidates, *local, node, loss.loses_quorum);
    if (!reason.empty()) loss.stopped[service->spec.name] = reason;
  }
  return loss;
}

}  // namespace es::orchestrator
