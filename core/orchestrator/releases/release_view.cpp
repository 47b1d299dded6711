#include "core/orchestrator/releases/release_view.h"

#include <algorithm>

#include "core/orchestrator/releases/image_pulls.h"
#include "core/orchestrator/releases/service_changes.h"
#include "core/placement/data_group.h"
#include "core/placement/filter.h"
#include "core/state/new_task.h"

namespace es::orchestrator {

std::set<std::string> prerequisites_of(const StackRelease& release, size_t index) {
  std::set<std::string> names;
  for (size_t i = index + 1; i-- > 0;) {
    const ServiceSpec& spec = release.services[i];
    if (i != index && !names.contains(spec.name)) continue;
    for (Dependency& one : dependencies_of(spec.task->container.labels))
      names.insert(std::move(one.service));
  }
  return names;
}

bool stops_for_step(const StackRelease& release, size_t index, size_t step) {
  const ServicePlan& plan = release.plans[step];
  return plan.is_step && plan.is_changed && release.restored_number == 0 &&
         !release.plans[index].is_step &&
         placement::shares_data(*release.services[index].task, *release.services[step].task) &&
         prerequisites_of(release, index).contains(release.services[step].name);
}

ReleaseView::ReleaseView(const state::Draft& draft, const state::Liveness& liveness,
                         const StackRelease& release)
    : draft_(draft), liveness_(liveness), release_(release) {
  for (size_t i = 0; i < release.plans.size(); ++i) {
    members_.push_back({release.services[i], release.plans[i]});
    refresh(i);
    if (!release.plans[i].is_step || !release.plans[i].is_changed) continue;
    before_steps_.merge(prerequisites_of(release, i));
    before_steps_.insert(release.services[i].name);
  }
}

void ReleaseView::refresh(size_t index) {
  Member& one = members_[index];
  one.service = draft_.service_by_name(one.spec.name);
  if (one.service)
    one.progress = progress_of(draft_, liveness_, *one.service, one.plan.is_step);
  else
    one.progress.detail = "it does not exist";
  const Rollout rollout = one.service ? one.service->rollout.value_or(Rollout()) : Rollout();
  const bool acts = one.plan.is_changed && (release_.phase == ReleasePhase::kPulling ||
                                            release_.phase == ReleasePhase::kUpdating);
  one.is_pending = acts && rollout.release != release_.number;
  one.is_open = one.is_pending || (acts && rollout.state == RolloutState::kStarted);
}

// With `needs_only_turn`, nothing serves that could stop too early, and the task waits on its node.
bool ReleaseView::is_met(const Member& dependent, const Dependency& dependency,
                         bool needs_only_turn) const {
  const auto member = std::ranges::find(members_, dependency.service,
                                        [](const Member& one) -> auto& { return one.spec.name; });
  const bool is_member = member != members_.end();
  if (is_member && member->is_pending) return false;
  const bool is_open = is_member && member->is_open;
  if (needs_only_turn || (!dependency.is_required && !is_open)) return true;
  const state::Ref<Service> service = draft_.service_by_name(dependency.service);
  if (!service) return false;
  const ServiceProgress progress =
      is_member ? member->progress : progress_of(draft_, liveness_, *service, false);
  if (dependency.condition == DependencyCondition::kCompleted)
    return progress.state == ServiceState::kComplete || (!is_open && progress.ready > 0);
  if (progress.is_up()) return true;
  if (progress.ready > 0) return !is_open;
  if (dependency.condition != DependencyCondition::kStarted) return false;
  if (progress.started > 0) return true;  // its health check may need the very service that waits
  // An outage does not hold up a service that works in spite of it.
  return !is_open && progress.state != ServiceState::kStarting && !dependent.plan.is_step &&
         dependent.service &&
         (dependent.service->stopped_by == StoppedBy::kRelease ||
          std::ranges::any_of(draft_.tasks_of_service(dependent.service->id), [](const auto& task) {
            return is_serving(task->status) && task->status.restarts.failure_streak == 0;
          }));
}

bool ReleaseView::lacks_prerequisite(size_t index) const {
  const std::set<std::string> needed = prerequisites_of(release_, index);
  return std::ranges::any_of(members_, [&](const Member& other) {
    return needed.contains(other.spec.name) && !other.plan.is_step && other.service &&
           !is_suspended(*other.service) && other.progress.state == ServiceState::kWaiting &&
           other.progress.ready == 0;
  });
}

// Returns true if a task of the new version would get a node when these services have stopped. Nodes
// report on new devices and directories only after the service has changed, so these do not count.
bool ReleaseView::finds_node(const Member& one,
                             const std::vector<state::Ref<Service>>& stopping) const {
  using enum placement::Filter;
  placement::Candidates candidates(draft_, liveness_);
  std::set<NodeId> with_data;
  for (const state::Ref<Service>& other : stopping) {
    for (const state::Ref<Task>& task : draft_.tasks_of_service(other->id)) {
      if (!state::holds_reservation(*task)) continue;
      candidates.remove(*task);
      if (placement::shares_data(*one.spec.task, *task->spec)) with_data.insert(task->node_id);
    }
  }
  Service next;
  next.spec = one.spec;
  const Task task = state::new_task_of(next, {}, {});
  return std::ranges::any_of(candidates.all(), [&](const placement::Candidate& node) {
    return (with_data.empty() || with_data.contains(node.node->id)) &&
           !placement::first_failure({task}, node, {kDevices, kFreeDevices, kDataPath, kVolumes});
  });
}

// A global service stops its tasks as soon as their nodes fail its constraints, and a rival stops
// before the new task exists. Neither may happen for a version that could not start then.
std::string ReleaseView::placement_obstacle(size_t index) const {
  const Member& one = members_[index];
  std::vector<state::Ref<Service>> stopping = rivals(index);
  if (std::ranges::all_of(stopping, [](const auto& rival) { return is_suspended(*rival); }) &&
      !(one.spec.mode.global && one.progress.ready > 0))
    return {};
  if (one.service) stopping.push_back(one.service);
  // The pruned services give way to a task that needs their room.
  for (const std::string& name : release_.pruned) {
    if (const auto old = draft_.service_by_name(name);
        old && std::ranges::count(stopping, old) == 0)
      stopping.push_back(old);
  }
  if (!finds_node(one, stopping)) return "no node that is up can run it";
  for (size_t i = 0; i < members_.size(); ++i) {
    const Member& rival = members_[i];
    if (!rival.is_pending || rival.progress.ready == 0 || !stops_for_step(release_, i, index))
      continue;
    const auto is_unmet = [&](const Dependency& dependency) {
      return dependency.condition != DependencyCondition::kCompleted &&
             !is_met(rival, dependency, false);
    };
    if (!finds_node(rival, stopping) ||
        (lacks_prerequisite(i) &&
         std::ranges::any_of(dependencies_of(rival.spec.task->container.labels), is_unmet)))
      return "service " + rival.spec.name + " must stop for it, but could not start again";
  }
  return {};
}

std::string ReleaseView::obstacle(size_t index) const {
  if (release_.restored_number != 0) return {};
  const Member& one = members_[index];
  const bool is_added =
      one.service && one.service->rollout && one.service->rollout->undo == UndoAction::kRemove;
  const bool is_free =
      release_.is_first ? one.progress.ready == 0 : is_added && release_.pruned.empty();
  const bool has_rivals = !rivals(index).empty() && !release_.is_first;
  for (const Dependency& dependency : dependencies_of(one.spec.task->container.labels)) {
    if (!is_met(one, dependency, is_free && !has_rivals)) return TaskWait::of(dependency).message();
  }
  const bool is_stopped = one.service && one.service->stopped_by != StoppedBy::kNobody && !is_added;
  if (!is_free && !is_stopped && !before_steps_.contains(one.spec.name)) {
    for (const Member& step : members_) {
      if (step.plan.is_step && step.is_open) return "waiting for step " + step.spec.name;
    }
  }
  return placement_obstacle(index);
}

std::vector<state::Ref<Service>> ReleaseView::rivals(size_t index) const {
  std::vector<state::Ref<Service>> found;
  for (size_t i = 0; i < members_.size(); ++i) {
    if (members_[i].service && members_[i].is_pending && stops_for_step(release_, i, index))
      found.push_back(members_[i].service);
  }
  const Member& one = members_[index];
  if (!found.empty()) {
    for (const state::Ref<Service>& other : draft_.services()) {
      if (is_one_off(*other->spec.task) &&
          placement::shares_data(*other->spec.task, *one.spec.task))
        found.push_back(other);
    }
  }
  const state::Ref<Task>& task = one.progress.task;
  const auto has_needed_room = [&](const state::Ref<Task>& old) {
    return !one.is_pending && one.progress.state == ServiceState::kWaiting && task &&
           state::needs_node(*task) && liveness_.of(old->node_id) == NodeState::kReady &&
           placement::fits_in_place_of(draft_, *task, *old);
  };
  for (const std::string& name : release_.pruned) {
    const state::Ref<Service> old = draft_.service_by_name(name);
    if (old && (placement::shares_data(*old->spec.task, *one.spec.task) ||
                (uses_host(old->spec) && uses_host(one.spec)) ||
                std::ranges::any_of(draft_.tasks_of_service(old->id), has_needed_room)))
      found.push_back(old);
  }
  return found;
}

std::string ReleaseView::wait_reason() const {
  if (release_.phase == ReleasePhase::kPulling)
    return pull_progress(draft_, liveness_, release_).wait_reason;
  std::string reason;
  bool is_consequence = true;  // of another service's wait, which says more
  for (size_t i = 0; i < members_.size(); ++i) {
    const Member& one = members_[i];
    const bool is_applied = one.is_open && !one.is_pending;
    const ServiceState state =
        is_applied && lacks_prerequisite(i) && !one.service->rollout->is_independent
            ? ServiceState::kWaiting
            : one.progress.state;
    if (is_applied ? state != ServiceState::kWaiting : state == ServiceState::kStarting) return {};
    if (!one.is_open) continue;
    const std::string why = state != one.progress.state ? "a service that it needs cannot run"
                            : is_applied                ? one.progress.detail
                                                        : obstacle(i);
    if (why.empty()) return {};
    if (!reason.empty() && !(is_consequence && (is_applied || one.plan.is_step))) continue;
    reason = one.spec.name + ": " + why;
    is_consequence = !is_applied && !one.plan.is_step;
  }
  return reason;
}

}  // namespace es::orchestrator
