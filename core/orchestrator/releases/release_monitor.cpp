#include "core/orchestrator/releases/release_monitor.h"

#include <algorithm>

#include "core/orchestrator/updater.h"

namespace es::orchestrator {

namespace {

// A service that replaces no working version may crash this often in one slot.
constexpr size_t kToleratedCrashesOfNewService = 2;
// A service that has passed can still fail its release for this long, while others have no verdict.
// The limit is for a release that waits for weeks.
constexpr Duration kLateFailurePeriod = minutes(5);
// A step is repeated this long after the loss of a board. By then, the connections of that board's
// tasks have been reset (core/dns/stale_connections.h), and a database has released their locks.
constexpr Duration kStepRetryDelay = seconds(90);
// An unchanged step is skipped when it could not run for this long. It must exceed the time in which
// the nodes register with a new leader.
constexpr Duration kBlockedStepTimeout = seconds(5);

RolloutStage stage_after_failure(const ReleaseView& view, const ReleaseView::Member& member,
                                 bool has_seen_loss) {
  if (member.plan.is_step && member.stage == RolloutStage::kUpdating && has_seen_loss)
    return RolloutStage::kAwaitingRetry;
  if (member.plan.is_required()) return RolloutStage::kFailed;
  const bool has_outage = std::ranges::any_of(view.members(), [](const auto& other) {
    return other.progress.unplaced > 0 && other.progress.ready == 0;
  });
  return member.plan.is_step && !has_outage ? RolloutStage::kFailed : RolloutStage::kSkipped;
}

}  // namespace

void ReleaseMonitor::observe(const Round& round, const ReleaseView& view) {
  watches_.resize(view.members().size());
  for (size_t i = 0; i < watches_.size(); ++i) {
    const ServiceProgress& progress = view.members()[i].progress;
    std::optional<Instant>& until = watches_[i].starting_until;
    // Two services that crash must not excuse each other for ever.
    if (progress.state == ServiceState::kStarting && progress.task && progress.task->attempt == 0 &&
        !watches_[i].version.has_seen_crash())
      until = kNever;
    else if (until == kNever)
      until = round.now;
  }
}

// Returns true if a crash may come from another service that is not there yet, or not any more. For
// the update of a service that has worked, only an outage counts, as after a power cut.
bool ReleaseMonitor::may_be_waiting_for_dependency(const Round& round, const StackRelease& release,
                                                   const ReleaseView& view, size_t index,
                                                   bool is_new) const {
  if (view.lacks_prerequisite(index) && !view.members()[index].service->rollout->is_independent)
    return true;
  const std::set<std::string> needed = prerequisites_of(release, index);
  for (size_t i = 0; i < watches_.size(); ++i) {
    const ReleaseView::Member& other = view.members()[i];
    const std::optional<Instant> until = watches_[i].starting_until;
    if (i == index || !until) continue;
    // A guest starts again after each crash of its owner, and would excuse them all.
    if (network_owner_of(*other.spec.task) == release.services[index].name) continue;
    if (until != kNever && round.now >= *until + kStartOrderTolerance) continue;
    if (is_new || other.stage == RolloutStage::kUntouched) return true;
    if (release.plans[index].is_step && !other.plan.is_step && needed.contains(other.spec.name))
      return true;
  }
  return false;
}

size_t ReleaseMonitor::tolerated_crashes(const Round& round, const StackRelease& release,
                                         const ReleaseView& view, size_t index,
                                         const Task& task) const {
  const ReleaseView::Member& member = view.members()[index];
  const bool is_final =
      task.desired_state > TaskState::kComplete || task.status.state == TaskState::kRejected;
  if (is_final) return 0;
  if (member.plan.is_step && task.spec->restart.max_attempts > 0)
    return VersionMonitor::kMaxCrashes;
  const bool is_new = member.plan.is_step ? release.is_first : !member.service->previous_spec;
  if (may_be_waiting_for_dependency(round, release, view, index, is_new))
    return VersionMonitor::kMaxCrashes;
  return is_new ? kToleratedCrashesOfNewService : 0;
}

bool ReleaseMonitor::has_failed(Round& round, const StackRelease& release, const ReleaseView& view,
                                size_t index) {
  if (release.goes_forward()) return false;  // Its way back has failed already.
  const ReleaseView::Member& member = view.members()[index];
  const ServiceProgress& progress = member.progress;
  VersionMonitor& version = watches_[index].version;
  for (const state::Ref<Task>& task : progress.failed)
    version.count_crash(slot_of(*member.service, *task), task->id,
                        tolerated_crashes(round, release, view, index, *task));
  std::map<SlotKey, TaskId> unhealthy;
  if (!progress.unhealthy.empty() &&
      !may_be_waiting_for_dependency(round, release, view, index, false)) {
    for (const state::Ref<Task>& task : progress.unhealthy)
      unhealthy[slot_of(*member.service, *task)] = task->id;
  }
  version.observe_unhealthy(round, unhealthy);
  if (version.has_failed(member.spec.update.value_or(UpdateConfig()), progress.total)) return true;
  // Whatever ratio is permitted, no further verdict would come: the updater waits for an unhealthy
  // task, and a service needs one slot that works.
  const bool is_stuck = std::ranges::count(progress.unhealthy, version.last_failed_task(),
                                           [](const auto& task) { return task->id; }) > 0;
  return is_stuck || version.failed_count() >= std::max<uint64_t>(progress.total, 1);
}

bool ReleaseMonitor::has_passed(Round& round, const ReleaseView& view, size_t index) {
  const ReleaseView::Member& member = view.members()[index];
  const ServiceProgress& progress = member.progress;
  if (progress.state == ServiceState::kComplete) return true;
  Watch& watch = watches_[index];
  const uint64_t failed_count = watch.version.failed_count();
  // The period begins while the old tasks are still stopping.
  const bool are_ready =
      progress.ready > 0 && progress.ready + progress.unplaced + failed_count >= progress.total;
  const Duration period =
      member.spec.update.value_or(UpdateConfig()).monitor.value_or(kDefaultMonitorPeriod);
  return has_lasted(round, are_ready, watch.ready_since, period) &&
         (progress.is_up() || failed_count > 0);
}

RolloutStage ReleaseMonitor::judge(Round& round, const StackRelease& release,
                                   const ReleaseView& view, size_t index) {
  using enum RolloutStage;
  const ReleaseView::Member& member = view.members()[index];
  Watch& watch = watches_[index];
  if (member.stage == kPassed && member.plan.is_required() && !member.plan.is_step) {
    watch.passed_at = earlier(watch.passed_at, round.now);
    if (round.now > watch.passed_at + kLateFailurePeriod) return kPassed;
    return has_failed(round, release, view, index) ? kFailed : kPassed;
  }
  if (!awaits_verdict(member.stage)) return member.stage;
  if (member.plan.is_step && !view.lost_nodes().empty()) watch.has_seen_loss = true;
  if (has_failed(round, release, view, index)) {
    watch.version = {};  // A step that is repeated begins without failures.
    return stage_after_failure(view, member, watch.has_seen_loss);
  }
  if (has_passed(round, view, index)) return kPassed;
  const bool waits = member.progress.state == ServiceState::kWaiting;
  if (member.plan.is_step) return should_skip(round, view, index, waits) ? kSkipped : member.stage;
  if (!waits || member.plan.is_required()) return member.stage;
  // This version has worked before, and its board catches up when it returns.
  const state::Ref<Task>& task = member.progress.task;
  return task && task->status.wait->kind == WaitKind::kDependency ? member.stage : kPassed;
}

bool ReleaseMonitor::is_retry_due(Round& round, const ReleaseView& view, size_t index) {
  Instant due{0};
  for (const NodeId node : view.lost_nodes()) {
    const bool is_down = round.liveness.of(node) == NodeState::kDown;
    due = std::max(due, (is_down ? round.down_since(node) : round.now) + kStepRetryDelay);
  }
  Instant& retry_at = watches_[index].retry_at;
  retry_at = earlier(retry_at, due);
  if (round.now < retry_at) round.wake_at(retry_at);
  return round.now >= retry_at;
}

bool ReleaseMonitor::should_skip(Round& round, const ReleaseView& view, size_t index,
                                 bool is_blocked) {
  if (view.members()[index].plan.change != ServiceChange::kStep) return false;
  return has_lasted(round, is_blocked && !view.has_busy_prerequisite(index),
                    watches_[index].blocked_since, kBlockedStepTimeout);
}

}  // namespace es::orchestrator
