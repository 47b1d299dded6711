#include "core/dispatcher/dependency_watch.h"

#include <algorithm>
#include <variant>

#include "core/model/job_schedule.h"
#include "core/model/stack.h"
#include "core/state/dirty.h"
#include "core/state/reservations.h"

namespace es::dispatcher {

namespace {

// What the tasks of a service show, apart from those that run.
struct ServiceRuns {
  bool has_one_completed = false;
  bool has_completed = false;  // in all its slots
  bool is_troubled = false;    // a task has failed, or finds no node
  Obstacle obstacle = Obstacle::kNone;
};

ServiceRuns runs_of(const Service& service, const std::vector<state::Ref<Task>>& tasks) {
  // Such a service gets a new task whenever one completes.
  const bool repeats =
      !service.job_status && service.spec.task->restart.condition == RestartCondition::kAny;
  ServiceRuns runs;
  std::map<std::pair<uint64_t, NodeId>, const Task*> newest;  // of each slot
  for (const state::Ref<Task>& task : tasks) {
    if (task->desired_state == TaskState::kRemove) continue;
    if (service.job_status &&
        task->job_iteration.value_or(0) != service.job_status->iteration.index)
      continue;
    const bool is_complete = task->status.state == TaskState::kComplete;
    if (is_complete && repeats) runs.has_one_completed = true;
    const bool is_global = service.spec.mode.global || service.spec.mode.global_job;
    const Task*& last = newest[{task->slot, is_global ? task->node_id : NodeId()}];
    // A job's slot stays complete, even if a second task had been started for it.
    if (last != nullptr && service.job_status && last->status.state == TaskState::kComplete)
      continue;
    if (last == nullptr || last->meta.created_index < task->meta.created_index ||
        (is_complete && service.job_status))
      last = task.get();
  }
  uint64_t complete_count = 0;
  uint64_t failed_count = 0;
  bool is_active = false;
  for (const auto& [slot, task] : newest) {
    const TaskStatus& status = task->status;
    complete_count += status.state == TaskState::kComplete;
    failed_count += status.state == TaskState::kFailed || status.state == TaskState::kRejected;
    // A node without a leader may have run a job's task whose desired state is still `ready`.
    const bool is_done = status.state == TaskState::kComplete &&
                         (service.job_status || task->desired_state == TaskState::kComplete);
    is_active = is_active || (task->desired_state <= TaskState::kComplete && !is_done);
    runs.is_troubled =
        runs.is_troubled || !status.err.empty() || status.restarts.failure_streak > 0;
  }
  const uint64_t wanted = slot_count_of(service.spec.mode);
  runs.has_completed = runs.has_one_completed || (!is_active && failed_count == 0 &&
                                                  complete_count >= std::max<uint64_t>(wanted, 1));
  runs.has_one_completed = runs.has_one_completed || complete_count > 0;
  if (wanted == 0 || (newest.empty() && service.spec.mode.global))
    runs.obstacle = Obstacle::kNoTasks;
  else if (!is_active && failed_count > 0)
    runs.obstacle = Obstacle::kFailed;
  else if (runs.has_completed && !repeats)
    runs.obstacle = Obstacle::kExited;
  return runs;
}

// Returns false for a service that has been removed, and for a scheduled job that has completed
// before. Waiting for those would stop others at the next power cut, maybe for months. The old
// version of a service does not wait for the step of a new release either.
bool delays_restarts(const state::Tables& tables, const Dependency& dependency) {
  const state::Ref<Service> service = tables.service_by_name(dependency.service);
  if (!service) return false;
  if (service->rollout && dependency.condition == DependencyCondition::kCompleted) return false;
  if (!service->spec.labels.contains(kScheduleLabel)) return true;
  for (const state::Ref<Task>& task : tables.tasks_of_service(service->id)) {
    if (task->status.state == TaskState::kComplete) return false;
  }
  return true;
}

// A failed release does not wait for a service that stays at its version, or that has no other
// version and has never run. No release waits for a version that it replaces before it has run.
bool awaits_start(const Service& service, const Task& task, const Node* node, bool has_run) {
  if (!service.rollout || service.job_status) return false;
  const Rollout& rollout = *service.rollout;
  if (rollout.stage == RolloutStage::kKept) return false;
  if (has_run) return true;
  if (rollout.stage == RolloutStage::kPending || state::is_dirty(service, task, node)) return false;
  return rollout.stage != RolloutStage::kRolledBack || rollout.undo != UndoAction::kNone;
}

}  // namespace

void DependencyWatch::on_event(const state::Event& event) {
  if (const auto* node = std::get_if<state::Altered<Node>>(&event); node && node->removed()) {
    unconfirmed_.erase(node->before->id);
    ready_.erase(node->before->id);
    down_.erase(node->before->id);
    registered_.erase(node->before->id);
  }
  has_changed_ = has_changed_ || std::holds_alternative<state::Altered<Task>>(event) ||
                 std::holds_alternative<state::Altered<Service>>(event);
  reasons_.clear();
  specs_run_.clear();
}

void DependencyWatch::session_opened(const state::Tables& tables, NodeId node) {
  registered_.insert(node);
  unconfirmed_.erase(node);
  for (const state::Ref<Task>& task : tables.tasks_of_node(node)) {
    if (container_runs(task->status)) unconfirmed_[node].insert(task->id);
  }
  has_changed_ = true;
}

void DependencyWatch::confirm(NodeId node, TaskId task) {
  const auto tasks = unconfirmed_.find(node);
  if (tasks == unconfirmed_.end() || tasks->second.erase(task) == 0) return;
  if (tasks->second.empty()) unconfirmed_.erase(tasks);
  has_changed_ = true;
}

bool DependencyWatch::is_known_to_run(const Task& task) const {
  const auto tasks = unconfirmed_.find(task.node_id);
  return container_runs(task.status) && task.desired_state <= TaskState::kComplete &&
         ready_.contains(task.node_id) && registered_.contains(task.node_id) &&
         (tasks == unconfirmed_.end() || !tasks->second.contains(task.id));
}

TaskWait DependencyWatch::unmet_reason(const state::Tables& tables,
                                       const Dependency& dependency) const {
  using enum DependencyCondition;
  ServiceRuns runs{.obstacle = Obstacle::kMissing};
  if (const state::Ref<Service> service = tables.service_by_name(dependency.service)) {
    if (service->is_skipped) return {};
    const std::vector<state::Ref<Task>> tasks = tables.tasks_of_service(service->id);
    const auto meets_condition = [&](const state::Ref<Task>& task) {
      return is_known_to_run(*task) &&
             (dependency.condition == kStarted || is_serving(task->status));
    };
    if (dependency.condition != kCompleted && std::ranges::any_of(tasks, meets_condition))
      return {};
    runs = runs_of(*service, tasks);
  }
  if (dependency.condition == kStarted && runs.has_one_completed) return {};
  if (dependency.condition == kCompleted && runs.has_completed) return {};
  const bool has_obstacle = runs.obstacle != Obstacle::kNone;
  if (!dependency.is_required && (has_obstacle || runs.is_troubled)) return {};
  return TaskWait::of(dependency, runs.obstacle);
}

bool DependencyWatch::has_spec_run(const state::Tables& tables, const Task& task) {
  const auto [known, is_new] = specs_run_.try_emplace({task.service_id, task.spec_version});
  if (is_new) {
    known->second =
        std::ranges::any_of(tables.tasks_of_service(task.service_id), [&](const auto& other) {
          // A task that waits to start again has no container ID if no leader has seen it run.
          return (!other->status.container.container_id.empty() ||
                  other->status.state == TaskState::kRunning) &&
                 other->spec == task.spec;
        });
  }
  return known->second;
}

// Returns true if the service has a task on a node that is down, and none that starts elsewhere.
bool DependencyWatch::is_on_lost_nodes(const state::Tables& tables,
                                       const std::string& service) const {
  const state::Ref<Service> found = tables.service_by_name(service);
  bool has_lost_task = false;
  for (const state::Ref<Task>& task : tables.tasks_of_service(found->id)) {
    if (!state::holds_reservation(*task)) continue;
    const bool is_lost =
        down_.contains(task->node_id) || (task->may_resume() && !ready_.contains(task->node_id));
    if (!is_lost && task->desired_state <= TaskState::kComplete) return false;
    has_lost_task = has_lost_task || is_lost;
  }
  return has_lost_task;
}

// A dependency with an obstacle is named first, because the user must act on it.
const TaskWait& DependencyWatch::reason_for(const state::Tables& tables, const Task& task) {
  const Labels& labels = task.spec->container.labels;
  const bool starts_again = has_spec_run(tables, task);
  const state::Ref<Service> own = tables.service(task.service_id);
  const bool is_in_release =
      own && awaits_start(*own, task, tables.node(task.node_id).get(), starts_again);
  const std::string owner(network_owner_of(labels));
  const auto [known, is_new] = reasons_.try_emplace(
      {label_value(labels, kDependsOnLabel), owner, starts_again, is_in_release});
  TaskWait& reason = known->second;
  if (!is_new) return reason;
  for (Dependency& dependency : dependencies_of(labels)) {
    const bool may_skip = dependency.service != owner;
    // A release does not wait for the start of a broken service that it does not change.
    const state::Ref<Service> other = tables.service_by_name(dependency.service);
    if (may_skip && is_in_release && dependency.condition == DependencyCondition::kStarted &&
        other && (!other->rollout || is_undone(other->rollout->stage))) {
      if (is_on_lost_nodes(tables, dependency.service)) continue;
      dependency.is_required = false;
    }
    if (may_skip && starts_again &&
        (!delays_restarts(tables, dependency) || is_on_lost_nodes(tables, dependency.service)))
      continue;
    TaskWait one = unmet_reason(tables, dependency);
    const bool has_obstacle = one.obstacle != Obstacle::kNone;
    if (reason.empty() || has_obstacle) reason = std::move(one);
    if (has_obstacle) break;
  }
  return reason;
}

Task DependencyWatch::annotated(const state::Tables& tables, Task task) {
  if (!has_dependencies(task.spec->container.labels)) return task;
  task.waits_for = sent_[task.id] = reason_for(tables, task);
  task.has_spec_run = has_spec_run(tables, task);
  return task;
}

std::vector<state::Ref<Task>> DependencyWatch::outdated(const state::Tables& tables,
                                                        const state::Liveness& liveness) {
  for (const NodeId node :
       liveness.changed_since(std::exchange(seen_liveness_changes_, liveness.changes()))) {
    if (liveness.of(node) == NodeState::kReady)
      ready_.insert(node);
    else
      ready_.erase(node);
    if (liveness.of(node) == NodeState::kDown)
      down_.insert(node);
    else
      down_.erase(node);
    has_changed_ = true;
  }
  std::vector<state::Ref<Task>> tasks;
  if (!std::exchange(has_changed_, false)) return tasks;
  reasons_.clear();
  specs_run_.clear();
  for (auto sent = sent_.begin(); sent != sent_.end();) {
    state::Ref<Task> task = tables.task(sent->first);
    if (!task || is_terminal(task->status.state)) {
      sent = sent_.erase(sent);
      continue;
    }
    // A container that runs is never stopped for a dependency, so its node need not know.
    const TaskWait& reason = reason_for(tables, *task);
    if (reason != sent->second && (reason.empty() || !container_runs(task->status)))
      tasks.push_back(std::move(task));
    ++sent;
  }
  return tasks;
}

}  // namespace es::dispatcher
