#include "core/orchestrator/releases/release_supervisor.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/orchestrator/channels.h"
#include "core/orchestrator/commands/file_rules.h"
#include "core/orchestrator/image_inventory.h"
#include "core/orchestrator/releases/forward.h"
#include "core/orchestrator/releases/history.h"
#include "core/orchestrator/releases/image_pulls.h"
#include "core/orchestrator/releases/network_services.h"
#include "core/orchestrator/releases/service_changes.h"
#include "core/orchestrator/releases/stack_removal.h"
#include "core/orchestrator/releases/undo.h"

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

void record_verdict(Round& round, StackRelease& release, const ReleaseView::Member& member,
                    RolloutStage verdict) {
  const ServiceProgress& progress = member.progress;
  const Ref<Task> task = progress.failed.empty() ? progress.task : progress.failed.front();
  const std::string cause = task ? cause_of(round.draft, *task) : progress.detail;
  if (verdict == RolloutStage::kFailed)
    fail_release(release, member.spec.name + ": " + cause, task ? task->id : TaskId());
  edit_service(round.draft, member.service->id, [&](Service& service) {
    service.rollout->enter(release.number, verdict);
    if (verdict == RolloutStage::kPassed) {
      service.has_spec_failed = false;
      complete_update(service, round.wall);
    } else if (verdict == RolloutStage::kAwaitingRetry) {
      service.stopped_by = StoppedBy::kRelease;
    } else if (verdict == RolloutStage::kSkipped && member.plan.is_step) {
      service.is_skipped = true;  // It must not run at a random time, when its board returns.
      complete_update(service, round.wall);
    } else {
      pause_update(service, cause);
    }
  });
}

// Returns true if all their tasks have ended.
bool stop_services(Round& round, const std::vector<Ref<Service>>& services) {
  bool have_ended = true;
  for (const Ref<Service>& service : services) {
    if (service->stopped_by == StoppedBy::kNobody)
      edit_service(round.draft, service->id,
                   [](Service& after) { after.stopped_by = StoppedBy::kRelease; });
    for (const Ref<Task>& task : round.draft.tasks_of_service(service->id))
      have_ended =
          have_ended && (!state::holds_reservation(*task) || is_node_lost(round, task->node_id));
  }
  return have_ended;
}

// A service that needs the port of another one is refused here, and is created in its turn.
void create_services(Round& round, const CommandContext& context, const StackRelease& release,
                     ReleaseView& view) {
  for (size_t i = 0; i < release.plans.size(); ++i) {
    const ReleaseView::Member& member = view.members()[i];
    if (member.service || member.stage != RolloutStage::kPending) continue;
    if (add_service(round.draft, context, release, member.spec).ok()) view.refresh(i);
  }
}

void judge_services(Round& round, const CommandContext& context, StackRelease& release,
                    ReleaseView& view, ReleaseMonitor& monitor) {
  for (size_t i = 0; i < release.plans.size() && release.phase == ReleasePhase::kUpdating; ++i) {
    const ReleaseView::Member& member = view.members()[i];
    // The last leader has failed the release, but only the first part of its draft was committed.
    if (member.stage == RolloutStage::kFailed || is_undone(member.stage))
      return fail_release(release, "a service has failed while the leader changed");
    if (awaits_verdict(member.stage) && (member.progress.ready > 0 || member.progress.is_up())) {
      if (const Status claimed = claim_ports(round.draft, context, release, i); !claimed.ok())
        return fail_release(release, member.spec.name + ": " + claimed.error().message);
    }
    const RolloutStage verdict = monitor.judge(round, release, view, i);
    if (verdict == member.stage) continue;
    record_verdict(round, release, member, verdict);
    view.refresh(i);
  }
}

void start_services(Round& round, const CommandContext& context, StackRelease& release,
                    ReleaseView& view, ReleaseMonitor& monitor, DataMonitor& data) {
  for (size_t i = 0; i < release.plans.size(); ++i) {
    const ReleaseView::Member& member = view.members()[i];
    if (awaits_verdict(member.stage)) stop_services(round, view.services_to_stop_first(i));
    if (!awaits_turn(member.stage)) continue;
    if (member.stage == RolloutStage::kAwaitingRetry && !monitor.is_retry_due(round, view, i))
      continue;
    const bool is_blocked = !view.obstacle(i).empty();
    const bool is_skipped = monitor.should_skip(round, view, i, is_blocked);
    if (!is_skipped && (is_blocked || !stop_services(round, view.services_to_stop_first(i))))
      continue;
    const bool is_independent =
        !member.plan.is_step && member.progress.ready > 0 && view.lacks_prerequisite(i);
    const Ref<Service> before = member.service;
    if (const auto applied = apply_service(round.draft, context, release, i); !applied.ok())
      return fail_release(release, member.spec.name + ": " + applied.error().message);
    if (is_independent)
      edit_service(round.draft, member.service->id,
                   [](Service& service) { service.rollout->is_independent = true; });
    view.refresh(i);
    data.begin(round.draft, before.get(), *member.service);
    if (!is_skipped) continue;
    record_verdict(round, release, member, RolloutStage::kSkipped);
    view.refresh(i);
  }
}

// Returns true for a guest whose task gets a new container, as after an update of its owner.
bool is_following_owner(const ReleaseView::Member& member) {
  const ServiceProgress& progress = member.progress;
  return is_guest(*member.spec.task) && progress.state == ServiceState::kStarting &&
         progress.task && progress.task->status.state == TaskState::kRunning &&
         !is_serving(progress.task->status);
}

void finish_success(Round& round, StackRelease& release, bool has_trial) {
  const ReleaseView view(round.draft, round.liveness, release);
  for (const ReleaseView::Member& member : view.members()) {
    const ServiceProgress& progress = member.progress;
    if (member.plan.is_step || (progress.state == ServiceState::kComplete && progress.ready > 0))
      release.completed.push_back(member.spec.name);
  }
  for (const std::string& name : release.pruned) {
    const Ref<Service> old = round.draft.service_by_name(name);
    if (!old) continue;
    remember_image(round.draft, old->spec);
    round.draft.remove(old->id);
  }
  if (has_trial && release.withdrawn.empty()) begin_trial(round.draft, release);
  end_release(release, release.cause.empty() ? ReleasePhase::kSucceeded : ReleasePhase::kReplaced);
}

void finish_failure(Round& round, std::vector<StackRelease>& releases) {
  const ReleaseOrigin& origin = releases.front().origin;
  std::string report = releases.front().cause;
  begin_rollback_trial(round.draft, releases);
  for (StackRelease& release : releases) {
    // Going forward again would bring the network services back without a check.
    if (release.is_cut_off) release.rollback_trial = {};
    for (const Ref<Service>& service : services_of(round.draft, release.stack)) {
      if (service->rollout && service->rollout->stage == RolloutStage::kRemoving)
        round.draft.remove(service->id);
    }
    end_release(release, ReleasePhase::kFailed);
    mark_superseded_images(round.draft, release.loaded_images);
    report += "; " + aftermath_of(round.draft, release);
  }
  if (!origin.bundle) return;
  // settle_channels() lets the last bundle wait for its next attempt.
  const Channel channel = channel_named(round.draft.cluster()->channels, origin.bundle->series);
  if (releases.front().is_cut_off && channel.last.digest == origin.request_id) return;
  fail_bundle(round.draft, origin, report);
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
      if (one.is_skipped && is_update_paused(one)) one.update_status.reset();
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
  if (release.trial.state != TrialState::kRunning) release.trial = {release.trial.state};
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
  ReleaseView view(round.draft, round.liveness, release);
  create_services(round, context, release, view);
  ReleaseMonitor& monitor = progress_[release.id].monitor;
  monitor.observe(round, view);
  judge_services(round, context, release, view, monitor);
  if (release.phase == ReleasePhase::kUpdating)
    start_services(round, context, release, view, monitor, data_);
  return release.phase == ReleasePhase::kUpdating &&
         std::ranges::all_of(view.members(), is_settled, &ReleaseView::Member::stage) &&
         std::ranges::none_of(view.members(), is_following_owner);
}

bool ReleaseSupervisor::undo(Round& round, StackRelease& release) {
  size_t state_bytes = 0;
  undo_services(round.draft, {round.liveness, round.wall, round.prng, state_bytes}, data_, release);
  data_.finish(round.draft, release);
  Instant& failed_at = progress_[release.id].failed_at;
  failed_at = earlier(failed_at, round.now);
  const auto is_done = [&](const Ref<Service>& service) {
    if (!service->rollout) return true;
    // The tasks of a service that this draft has changed do not show its state yet.
    const Ref<Service> stored = round.draft.base().service(service->id);
    if (!stored || stored->rollout != service->rollout || stored->stopped_by != service->stopped_by)
      return false;
    const RolloutStage stage = service->rollout->stage;
    if (stage == RolloutStage::kRemoving &&
        !has_lasted(round, true, failed_at, kAddedServiceGracePeriod))
      return false;
    if (stage != RolloutStage::kRemoving && service->stopped_by == StoppedBy::kRelease)
      return false;
    return stage == RolloutStage::kKept ||
           progress_of(round.draft, round.liveness, *service, false).state !=
               ServiceState::kStarting;
  };
  return std::ranges::all_of(services_of(round.draft, release.stack), is_done);
}

// The time counts from a request that has failed, so a release never goes back because nobody has asked.
bool ReleaseSupervisor::fail_if_cut_off(Round& round, StackRelease& release) {
  if (release.trial.network_services.empty()) return false;
  const Channel channel =
      channel_named(round.draft.cluster()->channels, release.origin.bundle->series);
  Instant& since = unanswered_since_.try_emplace(release.id, kNever).first->second;
  if (!has_lasted(round, channel.check.is_unanswered, since, kChannelCheckTimeout)) return false;
  fail_release(release, joined_with(release.trial.network_services, ", ") +
                            ": the server of the channel has not answered for ten minutes");
  release.is_cut_off = true;
  return true;
}

// A failure changes only the releases. Their services go back in a later draft, so that none can be
// back while its release still counts as a success.
void ReleaseSupervisor::watch_trial(Round& round, std::vector<StackRelease>& releases) {
  for (StackRelease& release : releases) {
    if (!fail_if_cut_off(round, release)) continue;
    release.trial.state = TrialState::kFailed;
    keep_other_services(release);
    round.draft.put(release);
  }
  if (std::ranges::any_of(releases, &StackRelease::is_cut_off)) return;
  Instant ends_at = kNever;
  for (StackRelease& release : releases) {
    TrialMonitor& monitor = trials_.try_emplace(release.id, round, release).first->second;
    ends_at = earlier(ends_at, monitor.ends_at());
    const auto loop = monitor.find_crash_loop(round, release);
    if (!loop) continue;
    Rollout& culprit = release.trial.rollouts[loop->index];
    if (culprit.stage_in(release.number) == RolloutStage::kPassed)
      culprit.enter(release.number, RolloutStage::kFailed);
    for (StackRelease& failed : releases) {
      fail_release(failed, release.services[loop->index].name + ": crash loop: " + loop->cause,
                   loop->task);
      failed.trial.state = TrialState::kFailed;
      failed.rollback_trial.crashed = release.services[loop->index].name;
      round.draft.put(failed);
    }
    return;
  }
  if (round.now < ends_at) return round.wake_at(ends_at);
  for (const StackRelease& release : releases) {
    if (release.trial.network_services.empty()) end_trial(round.draft, release.stack, round.wall);
  }
}

void ReleaseSupervisor::watch_rollback(Round& round, const std::vector<StackRelease>& releases) {
  Instant ends_at = kNever;
  bool have_worked = true;
  for (const StackRelease& release : releases) {
    TrialMonitor& monitor = trials_.try_emplace(release.id, round, release).first->second;
    ends_at = earlier(ends_at, monitor.ends_at());
    have_worked = monitor.have_old_versions_worked(round, release) && have_worked;
    if (const auto loop = monitor.find_crash_loop(round, release))
      return go_forward(round, releases, release, *loop);
  }
  if (!have_worked && round.now < ends_at) return round.wake_at(ends_at);
  for (const StackRelease& release : releases) end_trial(round.draft, release.stack, round.wall);
}

// The releases of one request enter each phase together.
void ReleaseSupervisor::advance_request(Round& round, std::vector<StackRelease>& releases) {
  using enum ReleasePhase;
  // A removal goes back last, when it is known which of the other services stay.
  std::ranges::stable_partition(releases, [](const auto& one) { return !one.is_removal(); });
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
      const bool has_trial = std::ranges::any_of(releases, needs_trial);
      const bool is_whole = has_whole_request_succeeded(round.draft, releases);
      for (StackRelease& release : releases) {
        if (release.is_removal() && !is_whole) {
          release.cause = "another command has taken over a stack of its bundle";
          end_release(release, kReplaced);
          continue;
        }
        finish_success(round, release, has_trial);
        trials_.try_emplace(release.id, round);
      }
    }
  }
  // A release that waits for something may never come to its trial.
  for (StackRelease& release : releases) {
    if (release.phase == kUpdating && find_failed() == releases.end())
      fail_if_cut_off(round, release);
  }
  const auto failed = find_failed();
  if (failed == releases.end()) return;
  for (StackRelease& release : releases) {
    fail_release(release, failed->cause, failed->failed_task);
    release.is_cut_off = failed->is_cut_off;
  }
  if (!finish_all(kRollingBack, &ReleaseSupervisor::judge_data) ||
      !finish_all(kRollingBack, &ReleaseSupervisor::undo))
    return;
  finish_failure(round, releases);
  for (const StackRelease& release : releases)
    trials_.insert_or_assign(release.id, TrialMonitor(round));
}

bool ReleaseSupervisor::run(Round& round) {
  if (!std::exchange(is_dirty_, false)) return false;
  round.wake = kNever;
  std::map<std::string, std::vector<StackRelease>> requests;
  std::map<std::string, std::vector<StackRelease>> requests_on_trial;
  std::map<std::string, std::vector<StackRelease>> rollbacks_on_trial;
  data_.observe(round);
  for (const auto& [stack, release] : newest_releases(round.draft)) {
    if (release->trial.state == TrialState::kRunning) {
      is_dirty_ = true;
      requests_on_trial[release->origin.request_id].push_back(*release);
    }
    if (release->is_rollback_on_trial()) {
      is_dirty_ = true;
      rollbacks_on_trial[release->origin.request_id].push_back(*release);
    }
    if (!is_under_way(release->phase)) continue;
    is_dirty_ = true;
    if (release->is_removal() || !is_stack_stopped(round.draft, stack))
      requests[release->origin.request_id].push_back(*release);
  }
  for (auto& [id, releases] : requests) {
    advance_request(round, releases);
    for (const StackRelease& release : releases) {
      if (release != *round.draft.find<StackRelease>(release.id)) round.draft.put(release);
    }
    if (!is_under_way(releases.front().phase)) remove_unused_versions(round.draft);
  }
  for (auto& [id, releases] : requests_on_trial) watch_trial(round, releases);
  for (const auto& [id, releases] : rollbacks_on_trial) watch_rollback(round, releases);
  settle_channels(round.draft);
  end_rollouts(round);
  size_t state_bytes = 0;
  for (const auto& [stack, release] : newest_releases(round.draft))
    finish_removal(round.draft, {round.liveness, round.wall, round.prng, state_bytes}, *release);
  std::erase_if(trials_, [&](const auto& one) {
    const Ref<StackRelease> release = round.draft.find<StackRelease>(one.first);
    return !release ||
           (release->trial.state != TrialState::kRunning && !release->is_rollback_on_trial());
  });
  std::erase_if(progress_, [&](const auto& one) {
    const Ref<StackRelease> release = round.draft.find<StackRelease>(one.first);
    return !release || !is_under_way(release->phase);
  });
  std::erase_if(unanswered_since_, [&](const auto& one) {
    const Ref<StackRelease> release = round.draft.find<StackRelease>(one.first);
    return !release || release->trial.network_services.empty();
  });
  deadline_ = round.wake;
  return true;
}

}  // namespace es::orchestrator
