#include "core/orchestrator/releases/release_supervisor.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/orchestrator/commands/file_rules.h"
#include "core/orchestrator/image_inventory.h"
#include "core/orchestrator/releases/history.h"
#include "core/orchestrator/releases/image_pulls.h"
#include "core/orchestrator/releases/service_changes.h"

namespace es::orchestrator {

namespace {

using state::Ref;

constexpr size_t kMaxReleaseCauseBytes = 600;  // it is in every snapshot, and in alerts
// A service that a failed release has added stays this long, so that a client can read its output.
constexpr Duration kAddedServiceGracePeriod = seconds(5);

void fail_release(StackRelease& release, const std::string& cause, TaskId task = {}) {
  release.phase = ReleasePhase::kRollingBack;
  release.cause = shortened(cause, kMaxReleaseCauseBytes);
  release.failed_task = task;
}

void complete_update(Service& service, WallTime wall) {
  if (!is_update_in_progress(service)) return;
  const bool is_rollback = is_in_state(service, UpdateState::kRollbackStarted);
  service.update_status =
      UpdateStatus{is_rollback ? UpdateState::kRollbackCompleted : UpdateState::kCompleted,
                   service.update_status->started_at, wall,
                   is_rollback ? "rollback completed" : "update completed"};
}

void record_verdict(Round& round, StackRelease& release, const ReleaseView& view,
                    const ReleaseView::Member& one, bool has_passed) {
  const ServiceProgress& progress = one.progress;
  const Ref<Task> task = progress.failed.empty() ? progress.task : progress.failed.front();
  const std::string cause = task ? cause_of(round.draft, *task) : progress.detail;
  const bool has_outage = std::ranges::any_of(view.members(), [](const auto& other) {
    return other.progress.unplaced > 0 && other.progress.ready == 0;
  });
  const bool fails_release =
      !has_passed && (one.plan.is_judged || (one.plan.is_step && !has_outage));
  if (fails_release)
    fail_release(release, one.spec.name + ": " + cause, task ? task->id : TaskId());
  edit_service(round.draft, one.service->id, [&](Service& service) {
    service.rollout->state = fails_release ? RolloutState::kStarted : RolloutState::kDone;
    if (has_passed) {
      service.has_spec_failed = false;
      complete_update(service, round.wall);
    } else if (is_in_state(service, UpdateState::kUpdating) &&
               one.spec.update.value_or(UpdateConfig()).failure_action !=
                   FailureAction::kContinue) {
      service.update_status->state = UpdateState::kPaused;
      service.update_status->message = "update paused: " + cause;
    }
  });
}

// Returns true if the tasks of all rivals have ended.
bool stop_rivals(Round& round, const std::vector<Ref<Service>>& rivals) {
  bool have_ended = true;
  for (const Ref<Service>& rival : rivals) {
    if (rival->stopped_by == StoppedBy::kNobody)
      edit_service(round.draft, rival->id,
                   [](Service& one) { one.stopped_by = StoppedBy::kRelease; });
    for (const Ref<Task>& task : round.draft.tasks_of_service(rival->id))
      have_ended =
          have_ended && (!state::holds_reservation(*task) || is_node_lost(round, task->node_id));
  }
  return have_ended;
}

void finish_success(Round& round, StackRelease& release) {
  const ReleaseView view(round.draft, round.liveness, release);
  for (size_t i = 0; i < release.plans.size(); ++i) {
    const ServiceProgress& progress = view.members()[i].progress;
    if (progress.state == ServiceState::kComplete && progress.ready > 0)
      release.plans[i].is_step = true;
  }
  for (const std::string& name : release.pruned) {
    if (const Ref<Service> old = round.draft.service_by_name(name)) round.draft.remove(old->id);
  }
  end_release(release, release.cause.empty() ? ReleasePhase::kSucceeded : ReleasePhase::kReplaced);
}

void finish_failure(Round& round, std::vector<StackRelease>& releases) {
  const ReleaseOrigin& origin = releases.front().origin;
  std::string report = "sequence " + std::string(cut_at(origin.request_id, ' ').first) +
                       " has failed: " + releases.front().cause;
  for (StackRelease& release : releases) {
    for (const Ref<Service>& service : services_of(round.draft, release.stack)) {
      if (service->rollout && service->rollout->undo == UndoAction::kRemove)
        round.draft.remove(service->id);
    }
    end_release(release, ReleasePhase::kFailed);
    mark_superseded_images(round.draft, release.loaded_images);
    report += "; " + aftermath_of(round.draft, release);
  }
  Cluster cluster = *round.draft.cluster();
  const std::string series = kBundleLabelPrefix + origin.bundle;
  if (origin.bundle.empty() ||
      label_value(cluster.spec.labels, series.c_str()) != origin.request_id)
    return;
  cluster.spec.labels[series + "." + kBundleFailureSuffix] =
      shortened(report, 2 * kMaxReleaseCauseBytes);
  round.draft.put(std::move(cluster));
}

// Hands the services of the releases that have ended back to the updater.
void end_rollouts(Round& round) {
  const auto newest = newest_releases(round.draft);
  for (const Ref<Service>& service : round.draft.services()) {
    if (!service->rollout && service->stopped_by != StoppedBy::kRelease) continue;
    const auto release = newest.find(label_value(service->spec.labels, kStackLabel));
    if (release != newest.end() && is_under_way(release->second->phase)) continue;
    edit_service(round.draft, service->id, [&](Service& one) {
      if (one.stopped_by == StoppedBy::kRelease) one.stopped_by = StoppedBy::kNobody;
      if (is_in_state(one, UpdateState::kRollbackStarted) &&
          progress_of(round.draft, round.liveness, one, false).is_up())
        complete_update(one, round.wall);
      one.rollout.reset();
    });
  }
}

}  // namespace

void end_release(StackRelease& release, ReleasePhase phase) {
  release.phase = phase;
  for (ServiceSpec& spec : release.services) {
    if (!spec.task->container.login.empty()) spec.task.own().container.login = {};
  }
}

// pull(), update() and undo() return true when their phase has nothing left to do.
bool ReleaseSupervisor::pull(Round& round, StackRelease& release) {
  if (release.is_first) return true;  // no old version could serve meanwhile
  pull_images(round, release, progress_[release.id].pull_retry_times);
  const PullProgress pulled = pull_progress(round.draft, round.liveness, release);
  if (!pulled.failure.empty()) fail_release(release, pulled.failure);
  return pulled.is_done;
}

bool ReleaseSupervisor::update(Round& round, StackRelease& release) {
  size_t state_bytes = 0;  // the room was checked when the release was accepted
  const CommandContext context{round.liveness, round.wall, round.prng, state_bytes};
  for (size_t i = 0; i < release.plans.size(); ++i) {
    // A service that needs the port of another one is created only in its turn.
    if (release.plans[i].is_changed && !round.draft.service_by_name(release.services[i].name))
      static_cast<void>(add_service(round.draft, context, release, release.services[i]));
  }
  ReleaseView view(round.draft, round.liveness, release);
  ReleaseMonitor& monitor = progress_[release.id].monitor;
  monitor.observe(round, view);
  const auto fail = [&](const ReleaseView::Member& one, const Error& error) {
    fail_release(release, one.spec.name + ": " + error.message);
    return false;
  };
  for (size_t i = 0; i < release.plans.size(); ++i) {
    const ReleaseView::Member& one = view.members()[i];
    if (!one.plan.is_changed || one.is_pending) continue;
    if (one.is_open && (one.progress.ready > 0 || one.progress.is_up())) {
      if (const Status claimed = claim_ports(round.draft, context, release, i); !claimed.ok())
        return fail(one, claimed.error());
    }
    const ReleaseMonitor::Verdict verdict = monitor.judge(round, release, view, i);
    if (verdict == ReleaseMonitor::Verdict::kOpen) continue;
    record_verdict(round, release, view, one, verdict == ReleaseMonitor::Verdict::kPassed);
    if (release.phase == ReleasePhase::kRollingBack) return false;
    view.refresh(i);
  }
  for (size_t i = 0; i < release.plans.size(); ++i) {
    const ReleaseView::Member& one = view.members()[i];
    const bool is_alone = one.is_pending && view.lacks_prerequisite(i);
    if (is_alone && one.plan.is_step && !one.plan.is_judged && one.service &&
        is_same_version(one.spec, one.service->spec)) {
      release.plans[i].is_changed = false;  // an unchanged job cannot make the release wait
      view.refresh(i);
    }
    if (!one.is_open || (one.is_pending && !view.obstacle(i).empty())) continue;
    if (!stop_rivals(round, view.rivals(i)) || !one.is_pending) continue;
    if (const auto applied = apply_service(round.draft, context, release, i); !applied.ok())
      return fail(one, applied.error());
    if (is_alone && one.progress.ready > 0)
      edit_service(round.draft, one.service->id,
                   [](Service& service) { service.rollout->is_independent = true; });
    view.refresh(i);
  }
  return std::ranges::none_of(view.members(), &ReleaseView::Member::is_open);
}

bool ReleaseSupervisor::undo(Round& round, StackRelease& release) {
  size_t state_bytes = 0;
  release.kept =
      undo_services(round.draft, {round.liveness, round.wall, round.prng, state_bytes}, release);
  Instant& failed_at = progress_[release.id].failed_at;
  failed_at = earlier(failed_at, round.now);
  return std::ranges::none_of(
      services_of(round.draft, release.stack), [&](const Ref<Service>& one) {
        if (!one->rollout) return false;
        // The tasks of a service that this draft has changed do not show its state yet.
        const Ref<Service> stored = round.draft.base().service(one->id);
        if (!stored || stored->rollout != one->rollout) return true;
        if (one->rollout->undo == UndoAction::kRemove &&
            round.now < failed_at + kAddedServiceGracePeriod) {
          round.wake_at(failed_at + kAddedServiceGracePeriod);
          return true;
        }
        return one->rollout->undo != UndoAction::kKeep &&
               progress_of(round.draft, round.liveness, *one, false).state ==
                   ServiceState::kStarting;
      });
}

// The releases of one request enter each phase together.
void ReleaseSupervisor::advance_request(Round& round, std::vector<StackRelease>& releases) {
  using enum ReleasePhase;
  const auto find_failed = [&] {
    return std::ranges::find(releases, kRollingBack, &StackRelease::phase);
  };
  const auto finish_all = [&](ReleasePhase phase,
                              bool (ReleaseSupervisor::*advance)(Round&, StackRelease&)) {
    bool are_done = true;
    for (StackRelease& release : releases)
      are_done = (release.phase != phase || (this->*advance)(round, release)) && are_done;
    return are_done;
  };
  if (find_failed() == releases.end() && finish_all(kPulling, &ReleaseSupervisor::pull)) {
    for (StackRelease& release : releases) release.phase = kUpdating;
    if (finish_all(kUpdating, &ReleaseSupervisor::update)) {
      for (StackRelease& release : releases) finish_success(round, release);
    }
  }
  const auto failed = find_failed();
  if (failed == releases.end()) return;
  for (StackRelease& release : releases) fail_release(release, failed->cause, failed->failed_task);
  if (finish_all(kRollingBack, &ReleaseSupervisor::undo)) finish_failure(round, releases);
}

bool ReleaseSupervisor::run(Round& round) {
  if (!std::exchange(is_dirty_, false)) return false;
  round.wake = kNever;
  std::map<std::string, std::vector<StackRelease>> requests;
  for (const auto& [stack, release] : newest_releases(round.draft)) {
    if (!is_under_way(release->phase)) continue;
    is_dirty_ = true;
    if (!is_stack_stopped(round.draft, stack))
      requests[release->origin.request_id].push_back(*release);
  }
  for (auto& [id, releases] : requests) {
    advance_request(round, releases);
    for (const StackRelease& release : releases) {
      if (release != *round.draft.find<StackRelease>(release.id)) round.draft.put(release);
    }
    if (!is_under_way(releases.front().phase)) remove_unused_versions(round.draft);
  }
  end_rollouts(round);
  std::erase_if(progress_, [&](const auto& one) {
    const Ref<StackRelease> release = round.draft.find<StackRelease>(one.first);
    return !release || !is_under_way(release->phase);
  });
  deadline_ = round.wake;
  return true;
}

}  // namespace es::orchestrator
