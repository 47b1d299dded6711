#include "core/agent/local_dependencies.h"

#include "core/model/dependency.h"

namespace es::agent {

namespace {

bool meets_locally(const LocalTask& local, DependencyCondition condition) {
  const bool runs = local.container == ContainerPhase::kRunning;
  if (condition == DependencyCondition::kHealthy) return runs && is_serving(local.status);
  return local.status.state == TaskState::kComplete ||
         (runs && condition == DependencyCondition::kStarted);
}

bool must_wait_locally(const Task& task, const Dependency& dependency,
                       const std::map<TaskId, LocalTask>& tasks) {
  bool has_met = false;     // one of the tasks that are to run
  bool has_unmet = false;   // likewise
  bool has_failed = false;  // one of any tasks
  for (const auto& [id, other] : tasks) {
    if (other.task.service_name != dependency.service) continue;
    const TaskStatus& status = other.status;
    has_failed =
        has_failed || status.state == TaskState::kFailed || status.state == TaskState::kRejected;
    if (!wants_to_run(other.task)) continue;
    if (meets_locally(other, dependency.condition))
      has_met = true;
    else if (dependency.is_required ||
             (!is_terminal(status.state) && status.restarts.failure_streak == 0))
      has_unmet = true;
  }
  if (has_unmet) return !has_met || dependency.condition == DependencyCondition::kCompleted;
  // A task that has failed may have a successor on another node, unless the leader said otherwise.
  return !has_met && has_failed && task.waits_for->service == dependency.service &&
         task.waits_for->obstacle != Obstacle::kNone;
}

}  // namespace

Instant limit_dependency_wait(Instant now, LocalTask& local) {
  const bool is_limited = local.container == ContainerPhase::kPrepared &&
                          is_desired_to_work(local.task) &&
                          (local.task.has_spec_run || is_interrupted(local.status)) &&
                          has_dependencies(local.task.spec->container.labels);
  local.dependency_deadline =
      is_limited ? earlier(local.dependency_deadline, now + kMaxDependencyWait) : kNever;
  local.ignores_dependencies = now >= local.dependency_deadline;
  return local.ignores_dependencies ? kNever : local.dependency_deadline;
}

TaskWait local_dependency_to_wait_for(const Task& task, const std::map<TaskId, LocalTask>& tasks) {
  for (const Dependency& dependency : dependencies_of(task.spec->container.labels)) {
    if (must_wait_locally(task, dependency, tasks)) return TaskWait::of(dependency);
  }
  return {};
}

}  // namespace es::agent
