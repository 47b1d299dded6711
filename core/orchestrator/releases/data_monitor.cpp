#include "core/orchestrator/releases/data_monitor.h"

#include <algorithm>

#include "core/orchestrator/crash_loop.h"
#include "core/orchestrator/releases/history.h"
#include "core/orchestrator/releases/service_changes.h"
#include "core/placement/data_group.h"

namespace es::orchestrator {

namespace {

using state::Draft;
using state::Ref;

// Beyond its grace period, a task has this long to be checked and reported. It is well above
// ports::kDataCheckTimeout.
constexpr Duration kStopReportTimeout = seconds(20);

bool has_ended(const Ref<Task>& task) { return is_terminal(task->status.state); }

bool may_have_changed_data(const Task& task) {
  const TaskStatus& status = task.status;
  if (!task.checks_data || is_interrupted(status) || status.restarts.local_count > 0) return true;
  if (status.state == TaskState::kOrphaned) return true;
  return is_terminal(status.state) && !status.container.container_id.empty() &&
         !status.container.is_data_unchanged;
}

bool may_still_fail(const Draft& draft, const Service& service) {
  if (service.rollout) return !is_undone(service.rollout->stage);
  const Releases releases = releases_of(draft, label_value(service.spec.labels, kStackLabel));
  return !releases.empty() && !releases.back()->trial.rollouts.empty();
}

// Returns the services of the release that only their data keeps, each with its rollout.
std::vector<Service> kept_for_data(const Draft& draft, const StackRelease& release) {
  std::vector<Service> kept;
  for (size_t i = 0; i < release.plans.size(); ++i) {
    const Ref<Service> stored = draft.service_by_name(release.services[i].name);
    if (!stored || std::ranges::count(release.withdrawn, stored->spec.name) > 0) continue;
    Service service = *stored;
    if (!service.rollout && i < release.trial.rollouts.size())
      service.rollout = release.trial.rollouts[i];
    if (service.rollout && !keeps_new_version(service.rollout->undo) &&
        undo_action(draft, release, service, release.plans[i].is_step) == UndoAction::kKeepForData)
      kept.push_back(std::move(service));
  }
  return kept;
}

// A version that works is not stopped for a check: it may be converting its data. But the first crash
// of a bad build fails the release, before its other services have had the time to crash.
std::set<ServiceId> failed_among(const Round& round, const std::vector<Service>& services) {
  std::set<ServiceId> failed;
  std::set<std::string> images;
  for (const Service& service : services) {
    if (service.rollout->stage != RolloutStage::kFailed &&
        !is_crashing(round.draft, service, round.wall))
      continue;
    failed.insert(service.id);
    images.insert(service.spec.task->container.image);
  }
  for (const Service& service : services) {
    if (awaits_verdict(service.rollout->stage) &&
        images.contains(service.spec.task->container.image))
      failed.insert(service.id);
  }
  return failed;
}

}  // namespace

std::vector<Ref<Task>> DataMonitor::tasks_of(const Draft& draft, ServiceId id,
                                             const Version& version) {
  std::vector<Ref<Task>> tasks = draft.tasks_of_service(id);
  std::erase_if(tasks, [&](const Ref<Task>& task) {
    return creation_index(*task) <= version.begin_index ||
           !is_same_program_and_data(*task->spec, *version.spec);
  });
  return tasks;
}

void DataMonitor::begin(const Draft& draft, const Service* before, const Service& after) {
  const TaskSpec& spec = *after.spec.task;
  const bool is_same = before != nullptr && is_same_program_and_data(*before->spec.task, spec);
  // Nobody has checked what the earlier containers of this program have done.
  for (const Ref<Task>& task : draft.tasks_of_service(after.id)) {
    if (is_same || (!has_ended(task) && is_same_program_and_data(*task->spec, spec))) return;
  }
  const UndoAction undo = after.rollout->undo;
  if (undo == UndoAction::kRollBack || undo == UndoAction::kRemove)
    versions_[after.id] = {after.spec.task, draft.base().index()};
}

// A node that has lost its power may have lost the record of a container, too.
bool DataMonitor::is_still_unchanged(const Draft& draft, ServiceId id, Version& version) {
  const Ref<Service> service = draft.service(id);
  if (!service || !is_same_program_and_data(*service->spec.task, *version.spec) ||
      !may_still_fail(draft, *service))
    return false;
  for (const Ref<Task>& task : tasks_of(draft, id, version)) {
    // A task of this draft gets its mark later.
    if (task->meta.created_index != 0 && may_have_changed_data(*task)) return false;
    if (task->node_id.empty()) continue;
    const Ref<Node> node = draft.node(task->node_id);
    if (!node) return false;
    if (version.incarnations.try_emplace(node->id, node->incarnation).first->second !=
        node->incarnation)
      return false;
  }
  return true;
}

void DataMonitor::observe(const Round& round) {
  stopped_.clear();
  for (auto one = versions_.begin(); one != versions_.end();) {
    const bool stays = is_still_unchanged(round.draft, one->first, one->second);
    one = stays ? std::next(one) : versions_.erase(one);
  }
}

void DataMonitor::mark_new_tasks(Draft& draft, ServiceId id) const {
  const auto version = versions_.find(id);
  if (version == versions_.end()) return;
  for (const Ref<Task>& task : tasks_of(draft, id, version->second)) {
    if (task->meta.created_index != 0 || task->checks_data) continue;
    Task marked = *task;
    marked.checks_data = true;
    draft.put(std::move(marked));
  }
}

// Returns true if another new version of the release, such as a migration, may have changed the data.
bool DataMonitor::has_other_writer(const Draft& draft, const StackRelease& release,
                                   const Service& service,
                                   const std::set<ServiceId>& failed) const {
  for (size_t i = 0; i < release.plans.size(); ++i) {
    const Ref<Service> other = draft.service_by_name(release.services[i].name);
    if (!other || other->id == service.id || !release.plans[i].has_new_version() ||
        !placement::shares_data(*release.services[i].task, *service.spec.task))
      continue;
    const bool has_had_turn = other->rollout ? other->rollout->stage != RolloutStage::kPending
                                             : !release.trial.rollouts.empty();
    if (!has_had_turn) continue;
    const auto version = versions_.find(other->id);
    if (version == versions_.end()) return true;
    if (!failed.contains(other->id) &&
        !std::ranges::all_of(tasks_of(draft, other->id, version->second), has_ended))
      return true;
  }
  return false;
}

// Returns false while a task of the version has yet to end. The tasks of older versions go on.
bool DataMonitor::stop(Round& round, ServiceId id) {
  Version& version = versions_.at(id);
  const Duration grace = version.spec->container.stop_grace_period.value_or(seconds(10));
  version.stop_deadline = earlier(version.stop_deadline, round.now + grace + kStopReportTimeout);
  std::vector<Ref<Task>> tasks = tasks_of(round.draft, id, version);
  std::erase_if(tasks, has_ended);
  const auto is_silent = [&](const Ref<Task>& task) {
    return !state::needs_node(*task) && task->status.state >= TaskState::kAssigned &&
           round.liveness.of(task->node_id) != NodeState::kReady;
  };
  if (std::ranges::any_of(tasks, is_silent) ||
      (!tasks.empty() && round.now >= version.stop_deadline)) {
    versions_.erase(id);
    return true;
  }
  stopped_.insert(id);
  for (const Ref<Task>& task : tasks) {
    if (task->desired_state > TaskState::kComplete) continue;
    Task stopping = *task;
    stopping.desired_state = TaskState::kShutdown;
    stopping.is_suspended = true;
    round.draft.put(std::move(stopping));
  }
  if (!tasks.empty()) round.wake_at(version.stop_deadline);
  return tasks.empty();
}

bool DataMonitor::judge(Round& round, const StackRelease& release) {
  std::vector<Service> services = kept_for_data(round.draft, release);
  std::set<ServiceId> failed = failed_among(round, services);
  std::erase_if(services, [&](const Service& one) { return !versions_.contains(one.id); });
  for (const Service& service : services) {
    if (versions_.at(service.id).stop_deadline != kNever) failed.insert(service.id);
  }
  bool are_judged = true;
  for (const Service& service : services) {
    if (failed.contains(service.id) && !has_other_writer(round.draft, release, service, failed))
      are_judged = stop(round, service.id) && are_judged;
  }
  // The doubt about one service may have come after the verdict for another with the same data.
  for (const Service& service : services) {
    if (stopped_.contains(service.id) && has_other_writer(round.draft, release, service, failed))
      versions_.erase(service.id);
  }
  return are_judged;
}

void DataMonitor::finish(const Draft& draft, const StackRelease& release) {
  for (const Ref<Service>& service : services_of(draft, release.stack)) {
    stopped_.erase(service->id);
    versions_.erase(service->id);
  }
}

}  // namespace es::orchestrator
