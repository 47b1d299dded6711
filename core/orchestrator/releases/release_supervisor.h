#pragma once
// ReleaseSupervisor: takes each release through its phases
// (docs/internals/design/releases.md#deploys).
//
//     pulling -> updating -> succeeded
//        |          |            | (while on trial)
//        +----------+------------+-> rolling back -> failed
//
// If the old version then crashes, too, a new release goes forward again.
//
// The phase is in the release, and each service says how far the release is with it. Any part of a
// draft may be lost with its leader, so each run derives from these two what is left to do.

#include "core/orchestrator/releases/data_monitor.h"
#include "core/orchestrator/releases/release_monitor.h"
#include "core/orchestrator/releases/trial.h"

namespace es::orchestrator {

class ReleaseSupervisor {
 public:
  // Call this when a release has changed.
  void mark_dirty() { is_dirty_ = true; }

  // Call this before the services are reconciled. Returns false, at no cost, if no release is under
  // way, is on trial, or has changed.
  bool run(Round& round);
  Instant next_deadline() const { return deadline_; }
  const DataMonitor& data() const { return data_; }

 private:
  struct Progress {
    ReleaseMonitor monitor;
    std::map<TaskId, Instant> pull_retry_times;
    Instant failed_at = kNever;
  };

  void advance_request(Round& round, std::vector<StackRelease>& releases);
  bool fail_if_cut_off(Round& round, StackRelease& release);
  void watch_trial(Round& round, std::vector<StackRelease>& releases);
  void watch_rollback(Round& round, const std::vector<StackRelease>& releases);
  bool pull(Round& round, StackRelease& release);
  bool update(Round& round, StackRelease& release);
  bool judge_data(Round& round, StackRelease& release) { return data_.judge(round, release); }
  bool undo(Round& round, StackRelease& release);

  std::map<StackReleaseId, Progress> progress_;  // of the releases that are under way
  std::map<StackReleaseId, TrialMonitor> trials_;
  std::map<StackReleaseId, Instant> unanswered_since_;  // of the releases with network services
  DataMonitor data_;
  Instant deadline_ = kNever;
  bool is_dirty_ = true;
};

// Sets a phase in which the release is no longer under way. Drops its registry logins and, unless it
// is on trial, its way back.
void end_release(StackRelease& release, ReleasePhase phase);

}  // namespace es::orchestrator
