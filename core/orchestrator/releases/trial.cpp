#include "core/orchestrator/releases/trial.h"

#include <algorithm>

#include "core/model/restart_policy.h"
#include "core/orchestrator/crash_loop.h"
#include "core/orchestrator/releases/history.h"
#include "core/orchestrator/releases/release_monitor.h"
#include "core/state/dirty.h"

namespace es::orchestrator {

namespace {

using state::Ref;

// After the loss or the reboot of a board, services start in any order, and crash until the others
// are there.
constexpr Duration kOutageGracePeriod = minutes(2);
// A crash can come before the leader knows of the outage that has caused it. This must exceed the time
// in which gossip detects a dead board.
constexpr Duration kVerdictDelay = seconds(8);
// An old version that has served for this long can read its data, so a later crash has another cause.
constexpr Duration kProofTimeWithCheck = minutes(1);
constexpr Duration kProofTimeWithoutCheck = minutes(3);

bool is_on_trial(const StackRelease& release, size_t index) {
  const ServiceMode& mode = release.services[index].mode;
  if (mode.replicated_job || mode.global_job) return false;
  if (release.goes_forward()) return false;  // The cluster must not alternate between two versions.
  if (release.phase != ReleasePhase::kFailed)
    return release.plans[index].has_new_version() && !release.plans[index].is_step;
  const std::string& name = release.services[index].name;
  return name == release.rollback_trial.crashed ||
         std::ranges::count(release.rollback_trial.with_unchanged_data, name) > 0;
}

TrialMonitor::CrashLoop describe_crash_loop(const state::Draft& draft, size_t index,
                                            const Slot& slot) {
  const auto failed =
      std::find_if(slot.tasks.rbegin(), slot.tasks.rend(), [](const Ref<Task>& task) {
        return task->status.state == TaskState::kFailed ||
               task->status.state == TaskState::kRejected;
      });
  if (failed != slot.tasks.rend()) return {index, cause_of(draft, **failed), (*failed)->id};
  const Task& restarted = *slot.tasks.back();  // Its node has restarted it without a leader.
  return {index, restarted.status.restarts.last_error, restarted.id};
}

}  // namespace

bool needs_trial(const StackRelease& release) {
  for (size_t i = 0; i < release.plans.size(); ++i) {
    if (is_on_trial(release, i)) return true;
  }
  return !release.trial.network_services.empty();
}

void begin_trial(const state::Draft& draft, StackRelease& release) {
  release.trial.state = TrialState::kRunning;
  if (release.is_first) release.trial.pruned.clear();
  for (const ServiceSpec& spec : release.services) {
    const Ref<Service> service = draft.service_by_name(spec.name);
    const bool may_go_back = service && service->rollout &&
                             (!release.is_first || release.trial.is_network_service(spec.name));
    release.trial.rollouts.push_back(may_go_back ? *service->rollout
                                                 : Rollout{.stage = RolloutStage::kUntouched});
  }
}

void end_trial(state::Draft& draft, const std::string& stack, WallTime wall) {
  const Releases releases = releases_of(draft, stack);
  if (releases.empty()) return;
  StackRelease release = *releases.back();
  release.rollback_trial = {};
  if (release.trial.state != TrialState::kRunning) {
    if (release != *releases.back()) draft.put(std::move(release));
    return;
  }
  release.trial = {};
  for (size_t i = 0; i < release.plans.size(); ++i) {
    const Ref<Service> service = draft.base().service_by_name(release.services[i].name);
    if (service && is_on_trial(release, i) && is_crashing(draft, *service, wall))
      release.trial.state = TrialState::kEndedCrashing;
  }
  draft.put(std::move(release));
}

TrialMonitor::TrialMonitor(const Round& round) : ends_at_(round.now + kReleaseTrialPeriod) {
  observe_nodes(round);
}

// The release was last written when its trial began. If the clock puts that outside the period, the clock
// is wrong or the site has been off, and the trial begins again.
TrialMonitor::TrialMonitor(const Round& round, const StackRelease& release) : TrialMonitor(round) {
  const Duration age = round.wall - release.meta.updated_at;
  if (age.ns > 0 && age < kReleaseTrialPeriod) ends_at_ = round.now + (kReleaseTrialPeriod - age);
  outage_until_ = round.now + kOutageGracePeriod;
  ends_at_ = std::max(ends_at_, outage_until_ + kStableRunTime);  // An outage must not use it up.
}

// A board that reboots quickly is never down, but its daemon has a new incarnation.
void TrialMonitor::observe_nodes(const Round& round) {
  for (const Ref<Node>& node : round.draft.nodes()) {
    const SeenNode now{round.liveness.of(node->id), node->incarnation};
    const SeenNode before = std::exchange(nodes_.try_emplace(node->id, now).first->second, now);
    const bool was_lost = before.state == NodeState::kReady && now.state != NodeState::kReady;
    const bool has_rebooted = before.incarnation != now.incarnation;
    if (was_lost || has_rebooted) outage_until_ = round.now + kOutageGracePeriod;
  }
}

bool TrialMonitor::is_dependency_down(const Round& round, const std::string& name) {
  const Ref<Service> service = round.draft.service_by_name(name);
  if (!service || service->is_skipped) return false;
  const ServiceProgress progress = progress_of(round.draft, round.liveness, *service, false);
  if (progress.is_up() || progress.ready > 0) {
    seen_healthy_.insert(name);
    return is_crashing(round.draft, *service, round.wall);
  }
  // A check that has never passed says nothing about the service.
  const auto has_never_passed = [](const Ref<Task>& task) {
    return task->status.state < TaskState::kRunning;
  };
  return seen_healthy_.contains(name) || std::ranges::none_of(progress.unhealthy, has_never_passed);
}

bool TrialMonitor::is_excused(const Round& round, const StackRelease& release, size_t index) {
  if (release.plans[index].was_crashing) return true;
  const auto is_down = [&](const std::string& name) { return is_dependency_down(round, name); };
  if (std::ranges::any_of(prerequisites_of(release, index), is_down)) {
    dependency_down_until_[index] = kNever;
    return true;
  }
  if (const auto until = dependency_down_until_.find(index);
      until != dependency_down_until_.end()) {
    until->second = earlier(until->second, round.now);
    if (round.now < until->second + kStartOrderTolerance) return true;
  }
  return round.now < outage_until_;
}

bool TrialMonitor::have_old_versions_worked(Round& round, const StackRelease& release) {
  const auto known_times = std::exchange(serving_since_, {});
  bool have_worked = true;
  for (size_t i = 0; i < release.plans.size(); ++i) {
    const Ref<Service> service = round.draft.service_by_name(release.services[i].name);
    if (!service || !is_on_trial(release, i) || proven_.contains(i)) continue;
    for (const Ref<Task>& task : round.draft.tasks_of_service(service->id)) {
      if (!is_serving(task->status) || round.liveness.of(task->node_id) != NodeState::kReady ||
          state::is_dirty(*service, *task, round.draft.node(task->node_id).get()))
        continue;
      Instant& since = serving_since_[task->id] =
          known_times.contains(task->id) ? known_times.at(task->id) : kNever;
      const bool has_check = task->status.container.has_health_check;
      if (has_lasted(round, true, since, has_check ? kProofTimeWithCheck : kProofTimeWithoutCheck))
        proven_.insert(i);
    }
    have_worked = have_worked && proven_.contains(i);
  }
  if (suspected_ && proven_.contains(suspected_->index)) suspected_.reset();
  return have_worked;
}

// A failure streak outlasts its cause by minutes. So only a further crash is a verdict.
std::optional<TrialMonitor::CrashLoop> TrialMonitor::find_crash_loop(Round& round,
                                                                     const StackRelease& release) {
  observe_nodes(round);
  for (size_t i = 0; i < release.plans.size(); ++i) {
    const Ref<Service> service = round.draft.service_by_name(release.services[i].name);
    if (!service || !is_on_trial(release, i) || proven_.contains(i)) continue;
    const bool has_excuse = is_excused(round, release, i);
    const std::vector<Slot> slots = slots_of(*service, round.draft.tasks_of_service(service->id));
    VersionMonitor version;
    const Slot* crashed = nullptr;
    for (const Slot& slot : slots) {
      const uint64_t failures = failures_in_a_row(*service, slot);
      const uint64_t known =
          std::exchange(failures_.try_emplace(slot.key, failures).first->second, failures);
      if (failures < kMinCrashLoopFailures && !recurring_crash(*service, slot, round.wall))
        continue;
      version.count_crash(slot.key, slot.tasks.back()->id, 0);
      if (failures > known) crashed = &slot;
    }
    if (has_excuse && suspected_ && suspected_->index == i) suspected_.reset();
    if (crashed == nullptr || has_excuse || suspected_) continue;
    if (version.has_failed(service->spec.update.value_or(UpdateConfig()), slots.size()) ||
        version.failed_count() == slots.size())
      suspected_ = describe_crash_loop(round.draft, i, *crashed);
  }
  const bool is_due = has_lasted(round, suspected_.has_value(), suspected_since_, kVerdictDelay);
  return is_due || round.now >= ends_at_ ? suspected_ : std::nullopt;
}

}  // namespace es::orchestrator
