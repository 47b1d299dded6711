#include "core/orchestrator/releases/release_view.h"

#include <algorithm>

#include "core/model/static_address.h"
#include "core/orchestrator/releases/image_pulls.h"
#include "core/orchestrator/releases/service_changes.h"
#include "core/orchestrator/releases/stack_removal.h"
#include "core/placement/data_group.h"
#include "core/placement/filter.h"
#include "core/state/new_task.h"

namespace es::orchestrator {

namespace {

bool takes_static_address(const state::Draft& draft, const ServiceSpec& spec) {
  for (const uint32_t address : addresses_in(spec.labels, kAddressesLabel)) {
    for (const state::Ref<Service>& other : draft.services()) {
      if (other->spec.name != spec.name && has_static_address(other->spec, address)) return true;
    }
  }
  return false;
}

// Returns the services that go when the release has succeeded.
std::vector<state::Ref<Service>> pruned_services(const state::Draft& draft,
                                                 const StackRelease& release) {
  std::vector<state::Ref<Service>> services = departing_services(draft, release);
  for (const std::string& name : release.pruned) {
    if (const auto old = draft.service_by_name(name)) services.push_back(old);
  }
  return services;
}

}  // namespace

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
  if (!release.plans[step].runs_step() || release.plans[index].is_step) return false;
  if (!release.plans[step].has_new_version() && !release.plans[index].has_new_version())
    return false;
  return placement::shares_data(*release.services[index].task, *release.services[step].task) &&
         prerequisites_of(release, index).contains(release.services[step].name);
}

ReleaseView::ReleaseView(const state::Draft& draft, const state::Liveness& liveness,
                         const StackRelease& release)
    : draft_(draft), liveness_(liveness), release_(release) {
  for (size_t i = 0; i < release.plans.size(); ++i) {
    members_.push_back({release.services[i], release.plans[i]});
    refresh(i);
    if (!release.plans[i].is_step || members_[i].stage == RolloutStage::kUntouched) continue;
    before_steps_.merge(prerequisites_of(release, i));
    before_steps_.insert(release.services[i].name);
  }
}

void ReleaseView::refresh(size_t index) {
  Member& member = members_[index];
  member.service = draft_.service_by_name(member.spec.name);
  if (member.service)
    member.progress = progress_of(draft_, liveness_, *member.service, member.plan.is_step);
  else
    member.progress.detail = "it does not exist";
  if (release_.phase != ReleasePhase::kPulling && release_.phase != ReleasePhase::kUpdating) return;
  if (member.plan.change == ServiceChange::kNone ||
      std::ranges::count(release_.withdrawn, member.spec.name) > 0)
    return;
  const bool has_rollout = member.service && member.service->rollout;
  member.stage =
      has_rollout ? member.service->rollout->stage_in(release_.number) : RolloutStage::kPending;
}

// With `needs_only_turn`, nothing serves that could stop too early, and the task waits on its node.
bool ReleaseView::is_met(const Member& dependent, const Dependency& dependency,
                         bool needs_only_turn) const {
  const auto member = std::ranges::find(members_, dependency.service,
                                        [](const Member& one) -> auto& { return one.spec.name; });
  const bool is_member = member != members_.end();
  if (is_member && awaits_turn(member->stage)) return false;
  const bool is_open = is_member && !is_settled(member->stage);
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

std::vector<const ReleaseView::Member*> ReleaseView::lacking_prerequisites(size_t index) const {
  const std::set<std::string> needed = prerequisites_of(release_, index);
  std::vector<const Member*> lacking;
  for (const Member& other : members_) {
    if (needed.contains(other.spec.name) && !other.plan.is_step && other.service &&
        !is_suspended(*other.service) && other.progress.state == ServiceState::kWaiting &&
        other.progress.ready == 0)
      lacking.push_back(&other);
  }
  return lacking;
}

// Returns true if the service waits, maybe through others, for one that a release has stopped. It runs
// again when the release goes on, so the release must not wait for it.
bool ReleaseView::waits_for_stopped_service(const Member& member) const {
  state::Ref<Task> task = member.progress.task;
  for (size_t depth = 0; depth < members_.size(); ++depth) {
    if (!task || task->status.wait->kind != WaitKind::kDependency) return false;
    const state::Ref<Service> awaited = draft_.service_by_name(task->status.wait->service);
    if (!awaited) return false;
    if (awaited->stopped_by == StoppedBy::kRelease) return true;
    task = progress_of(draft_, liveness_, *awaited, false).task;
  }
  return false;
}

// Returns true if a task of the new version would get a node when these services have stopped. Nodes
// report on new devices and directories only after the service has changed, so these do not count.
bool ReleaseView::finds_node(const Member& member,
                             const std::vector<state::Ref<Service>>& stopping) const {
  using enum placement::Filter;
  placement::Candidates candidates(draft_, liveness_);
  std::set<NodeId> with_data;
  for (const state::Ref<Service>& other : stopping) {
    for (const state::Ref<Task>& task : draft_.tasks_of_service(other->id)) {
      if (!state::holds_reservation(*task)) continue;
      candidates.remove(*task);
      if (placement::shares_data(*member.spec.task, *task->spec)) with_data.insert(task->node_id);
    }
  }
  Service next;
  next.spec = member.spec;
  const Task task = state::new_task_of(next, {}, {});
  return std::ranges::any_of(candidates.all(), [&](const placement::Candidate& node) {
    return (with_data.empty() || with_data.contains(node.node->id)) &&
           !placement::first_failure({task}, node, {kDevices, kFreeDevices, kDataPath, kVolumes});
  });
}

// A global service stops its tasks as soon as their nodes fail its constraints, and other services stop
// or lose a static address before the new task exists. None of this may happen for a version that
// could not start then.
std::string ReleaseView::placement_obstacle(size_t index) const {
  const Member& member = members_[index];
  std::vector<state::Ref<Service>> stopping = services_to_stop_first(index);
  if (!takes_static_address(draft_, member.spec) &&
      std::ranges::all_of(stopping, [](const auto& other) { return is_suspended(*other); }) &&
      !(member.spec.mode.global && member.progress.ready > 0))
    return {};
  if (member.service) stopping.push_back(member.service);
  // The pruned services give way to a task that needs their room.
  for (const state::Ref<Service>& old : pruned_services(draft_, release_)) {
    if (std::ranges::count(stopping, old) == 0) stopping.push_back(old);
  }
  if (!finds_node(member, stopping)) return "no node that is up can run it";
  for (size_t i = 0; i < members_.size(); ++i) {
    const Member& other = members_[i];
    // A service that is only restarting would be down for good, too.
    const bool serves = other.progress.ready > 0;
    const bool should_run = other.service && !is_suspended(*other.service);
    if (!awaits_turn(other.stage) || !(serves || should_run) || !stops_for_step(release_, i, index))
      continue;
    const auto is_unmet = [&](const Dependency& dependency) {
      return dependency.condition != DependencyCondition::kCompleted &&
             !is_met(other, dependency, false);
    };
    const auto is_lost = [&](const Member* one) { return !waits_for_stopped_service(*one); };
    if (!finds_node(other, stopping) ||
        (serves && std::ranges::any_of(lacking_prerequisites(i), is_lost) &&
         std::ranges::any_of(dependencies_of(other.spec.task->container.labels), is_unmet)))
      return "service " + other.spec.name + " must stop for it, but could not start again";
  }
  return {};
}

std::string ReleaseView::obstacle(size_t index) const {
  if (release_.restored_number != 0) return {};
  const Member& member = members_[index];
  const bool is_added = member.service && member.service->rollout &&
                        member.service->rollout->undo == UndoAction::kRemove;
  const bool is_free =
      release_.is_first ? member.progress.ready == 0 : is_added && release_.pruned.empty();
  const bool stops_others = !services_to_stop_first(index).empty() && !release_.is_first;
  for (const Dependency& dependency : dependencies_of(member.spec.task->container.labels)) {
    if (!is_met(member, dependency, is_free && !stops_others))
      return TaskWait::of(dependency).message();
  }
  const bool is_stopped =
      member.service && member.service->stopped_by != StoppedBy::kNobody && !is_added;
  if (!is_free && !is_stopped && !before_steps_.contains(member.spec.name)) {
    for (const Member& step : members_) {
      if (step.plan.is_step && !is_settled(step.stage)) return "waiting for step " + step.spec.name;
    }
  }
  return placement_obstacle(index);
}

std::vector<state::Ref<Service>> ReleaseView::services_to_stop_first(size_t index) const {
  std::vector<state::Ref<Service>> found;
  for (size_t i = 0; i < members_.size(); ++i) {
    if (members_[i].service && awaits_turn(members_[i].stage) && stops_for_step(release_, i, index))
      found.push_back(members_[i].service);
  }
  const Member& member = members_[index];
  if (!found.empty()) {
    for (const state::Ref<Service>& other : draft_.services()) {
      if (is_one_off(*other->spec.task) &&
          placement::shares_data(*other->spec.task, *member.spec.task))
        found.push_back(other);
    }
  }
  const state::Ref<Task>& task = member.progress.task;
  const auto has_needed_room = [&](const state::Ref<Task>& old) {
    return !awaits_turn(member.stage) && member.progress.state == ServiceState::kWaiting && task &&
           state::needs_node(*task) && liveness_.of(old->node_id) == NodeState::kReady &&
           placement::fits_in_place_of(draft_, *task, *old);
  };
  for (const state::Ref<Service>& old : pruned_services(draft_, release_)) {
    if (placement::shares_data(*old->spec.task, *member.spec.task) ||
        (uses_host(old->spec) && uses_host(member.spec)) ||
        std::ranges::any_of(draft_.tasks_of_service(old->id), has_needed_room))
      found.push_back(old);
  }
  return found;
}

bool ReleaseView::has_busy_prerequisite(size_t index) const {
  const std::set<std::string> needed = prerequisites_of(release_, index);
  return std::ranges::any_of(members_, [&](const Member& other) {
    return needed.contains(other.spec.name) &&
           (!is_settled(other.stage) || other.progress.state == ServiceState::kStarting);
  });
}

std::set<NodeId> ReleaseView::lost_nodes() const {
  std::set<NodeId> lost;
  for (const Member& member : members_) {
    if (!member.service) continue;
    for (const state::Ref<Task>& task : draft_.tasks_of_service(member.service->id)) {
      if (!state::holds_reservation(*task)) continue;
      // A guest is also interrupted while it follows its owner.
      const bool has_rebooted = is_interrupted(task->status) && !is_guest(*task->spec);
      if (liveness_.of(task->node_id) != NodeState::kReady || has_rebooted)
        lost.insert(task->node_id);
    }
  }
  return lost;
}

// Returns nothing if the service makes progress, and an empty text if the release is done with it.
std::optional<std::string> ReleaseView::wait_reason_of(size_t index) const {
  const Member& member = members_[index];
  const ServiceProgress& progress = member.progress;
  if (awaits_verdict(member.stage)) {
    if (progress.state == ServiceState::kWaiting) return progress.detail;
    if (progress.state == ServiceState::kFailing && release_.goes_forward()) return progress.detail;
    if (lacks_prerequisite(index) && !member.service->rollout->is_independent)
      return "a service that it needs cannot run";
    return std::nullopt;
  }
  if (progress.state == ServiceState::kStarting) return std::nullopt;
  if (!awaits_turn(member.stage)) return "";
  const std::string reason = obstacle(index);
  return reason.empty() ? std::nullopt : std::optional(reason);
}

std::string ReleaseView::wait_reason() const {
  if (release_.phase == ReleasePhase::kPulling)
    return pull_progress(draft_, liveness_, release_).wait_reason;
  std::string cause;
  std::string consequence;  // A pending service mostly waits because another one does.
  for (size_t i = 0; i < members_.size(); ++i) {
    const Member& member = members_[i];
    const std::optional<std::string> reason = wait_reason_of(i);
    if (!reason) return {};
    std::string& first = awaits_verdict(member.stage) || member.plan.is_step ? cause : consequence;
    if (first.empty() && !reason->empty()) first = member.spec.name + ": " + *reason;
  }
  return cause.empty() ? consequence : cause;
}

}  // namespace es::orchestrator
