#include "core/orchestrator/releases/release_monitor.h"

#include "core/orchestrator/updater.h"

namespace es::orchestrator {

namespace {

// How long a task may crash after another service has started. Many stacks set no start order, and
// a database without a health check runs before it accepts connections.
constexpr Duration kStartOrderTolerance = seconds(20);
// A service that replaces no working version has failed after this many ends in one slot.
constexpr size_t kMaxEndsPerSlot = 3;
// A service that has passed can still fail its release for this long, while others have no verdict.
// The limit is for a release that waits for weeks.
constexpr Duration kLateFailurePeriod = minutes(5);

// Keeps `since`, and returns true if `holds` has been true for the period.
bool has_lasted(Round& round, bool holds, Instant& since, Duration period) {
  since = holds ? earlier(since, round.now) : kNever;
  if (holds && round.now < since + period) round.wake_at(since + period);
  return holds && round.now >= since + period;
}

}  // namespace

void ReleaseMonitor::observe(const Round& round, const ReleaseView& view) {
  watches_.resize(view.members().size());
  for (size_t i = 0; i < watches_.size(); ++i) {
    const ServiceProgress& progress = view.members()[i].progress;
    std::optional<Instant>& until = watches_[i].starting_until;
    // Two services that crash must not excuse each other for ever.
    if (progress.state == ServiceState::kStarting && progress.task && progress.task->attempt == 0 &&
        watches_[i].ends.empty())
      until = kNever;
    else if (until == kNever)
      until = round.now;
  }
}

// Returns true if a crash may come from another service that is not there yet, or not any more. For
// the update of a service that has worked, only an outage counts, as after a power cut.
bool ReleaseMonitor::may_lack_another(const Round& round, const StackRelease& release,
                                      const ReleaseView& view, size_t index, bool is_new) const {
  if (view.lacks_prerequisite(index) && !view.members()[index].service->rollout->is_independent)
    return true;
  const std::set<std::string> needed = prerequisites_of(release, index);
  for (size_t i = 0; i < watches_.size(); ++i) {
    const ReleaseView::Member& other = view.members()[i];
    const bool is_needed = needed.contains(other.spec.name) && !other.plan.is_step;
    const std::optional<Instant> until = watches_[i].starting_until;
    if (i != index && until && (until == kNever || round.now < *until + kStartOrderTolerance) &&
        (is_new || !other.plan.is_changed || (is_needed && release.plans[index].is_step)))
      return true;
  }
  return false;
}

ReleaseMonitor::Verdict ReleaseMonitor::judge(Round& round, const StackRelease& release,
                                              const ReleaseView& view, size_t index) {
  const ReleaseView::Member& one = view.members()[index];
  const ServiceProgress& progress = one.progress;
  Watch& watch = watches_[index];
  if (!one.is_open) {
    watch.passed_at = earlier(watch.passed_at, round.now);
    if (!one.plan.is_judged || one.plan.is_step || round.now > watch.passed_at + kLateFailurePeriod)
      return Verdict::kOpen;
  }
  const bool is_new = one.plan.is_step ? release.is_first : !one.service->previous_spec;
  for (const state::Ref<Task>& task : progress.failed) {
    const SlotKey slot = slot_of(*one.service, *task);
    std::set<TaskId>& ends = watch.ends[slot];
    if (ends.size() < kMaxEndsPerSlot) ends.insert(task->id);
    const bool is_final =
        task->desired_state > TaskState::kComplete || task->status.state == TaskState::kRejected;
    const bool may_recover = (one.plan.is_step && task->spec->restart.max_attempts > 0) ||
                             (is_new && ends.size() < kMaxEndsPerSlot) ||
                             may_lack_another(round, release, view, index, is_new);
    if (is_final || !may_recover) watch.failed_slots.insert(slot);
  }
  const UpdateConfig config = one.spec.update.value_or(UpdateConfig());
  const uint64_t failed_count = watch.failed_slots.size();
  if (has_lasted(round,
                 progress.is_unhealthy && !may_lack_another(round, release, view, index, false),
                 watch.unhealthy_since, kUnhealthyDeployTimeout) ||
      failed_count * 1'000'000 > config.max_failure_ratio_millionths * progress.total ||
      (failed_count > 0 && failed_count >= progress.total))
    return Verdict::kFailed;

  // The period begins while the old tasks are still stopping.
  const bool are_ready =
      progress.ready > 0 && progress.ready + progress.unplaced + failed_count >= progress.total;
  const bool is_stable = has_lasted(round, are_ready, watch.ready_since,
                                    config.monitor.value_or(kDefaultMonitorPeriod));
  const bool has_passed = progress.state == ServiceState::kComplete ||
                          (is_stable && (progress.is_up() || failed_count > 0));
  const bool is_excused =
      !one.plan.is_judged && progress.state == ServiceState::kWaiting &&
      (!progress.task || progress.task->status.wait->kind != WaitKind::kDependency);
  return one.is_open && (has_passed || is_excused) ? Verdict::kPassed : Verdict::kOpen;
}

}  // namespace es::orchestrator
