#pragma once
// The trial of a release: for kReleaseTrialPeriod after its success, a crash loop of a changed
// service still fails it (docs/internals/design/releases.md#deploys). Its services have no rollout
// meanwhile, so all other code treats them as deployed. After a failure, the old versions have a
// trial with the same rules (RollbackTrial).

#include <optional>

#include "core/orchestrator/releases/release_view.h"
#include "core/orchestrator/slot.h"

namespace es::orchestrator {

// Returns true if the release has a service that could fail a trial.
bool needs_trial(const StackRelease& release);

// Records the way back. Pre: the services still have their rollouts.
void begin_trial(const state::Draft& draft, StackRelease& release);

// Ends the trial of the stack's newest release without a verdict; no effect if it has none. Records
// whether a changed service was crashing before this draft. This also ends the trial of a rollback.
void end_trial(state::Draft& draft, const std::string& stack, WallTime wall);

// The leader's memory of one trial.
class TrialMonitor {
 public:
  struct CrashLoop {
    size_t index = 0;  // The position of the service in the release.
    std::string cause;
    TaskId task;  // Its output explains the crash.
  };

  // Starts the period of a release that succeeds now, or has just gone back.
  explicit TrialMonitor(const Round& round);
  // Continues the trial that an earlier leader has begun.
  TrialMonitor(const Round& round, const StackRelease& release);

  // Call this in each round. Returns a crash loop in which a task has crashed without an excuse.
  std::optional<CrashLoop> find_crash_loop(Round& round, const StackRelease& release);
  // For the trial of a rollback; call it before find_crash_loop(). Returns true when all old versions
  // have shown that they work.
  bool have_old_versions_worked(Round& round, const StackRelease& release);
  Instant ends_at() const { return ends_at_; }

 private:
  struct SeenNode {
    NodeState state = NodeState::kUnknown;
    uint64_t incarnation = 0;
  };

  void observe_nodes(const Round& round);
  bool is_dependency_down(const Round& round, const std::string& name);
  bool is_excused(const Round& round, const StackRelease& release, size_t index);

  Instant ends_at_;
  Instant outage_until_{0};
  std::map<NodeId, SeenNode> nodes_;
  // For each service, when a dependency was last down; kNever: one still is.
  std::map<size_t, Instant> dependency_down_until_;
  std::map<SlotKey, uint64_t> failures_;     // The last results of failures_in_a_row().
  std::set<std::string> seen_healthy_;       // The dependencies that have served in this trial.
  std::map<TaskId, Instant> serving_since_;  // Of the tasks of old versions.
  std::set<size_t> proven_;                  // The services whose old version has worked.
  std::optional<CrashLoop> suspected_;
  Instant suspected_since_ = kNever;
};

}  // namespace es::orchestrator
