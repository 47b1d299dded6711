#pragma once
// ReleaseMonitor: watches the services that one release has changed, and gives each its verdict. A
// new leader begins with an empty one, and so monitors the open services again.

#include "core/orchestrator/releases/release_view.h"
#include "core/orchestrator/version_monitor.h"

namespace es::orchestrator {

// How long a task may crash after another service has started. Many stacks set no start order, and
// a database without a health check runs before it accepts connections.
constexpr Duration kStartOrderTolerance = seconds(20);

class ReleaseMonitor {
 public:
  // Call this once in each round, before the other functions.
  void observe(const Round& round, const ReleaseView& view);

  // Returns the stage that the service should have now. Call this before the service is reconciled,
  // because a failure counts only until its task has been replaced.
  RolloutStage judge(Round& round, const StackRelease& release, const ReleaseView& view,
                     size_t index);

  // Returns true if a step in the stage kAwaitingRetry has waited long enough.
  bool is_retry_due(Round& round, const ReleaseView& view, size_t index);
  // Returns true if the release should go on without this step. `is_blocked`: it cannot run now.
  bool should_skip(Round& round, const ReleaseView& view, size_t index, bool is_blocked);

 private:
  struct Watch {
    VersionMonitor version;
    std::optional<Instant> starting_until;  // when it was last seen starting; kNever: it still is
    Instant ready_since = kNever;
    Instant passed_at = kNever;
    Instant blocked_since = kNever;
    Instant retry_at = kNever;
    // A board was lost while this step ran. The step may notice that only when the board is back.
    bool has_seen_loss = false;
  };

  bool may_be_waiting_for_dependency(const Round& round, const StackRelease& release,
                                     const ReleaseView& view, size_t index, bool is_new) const;
  size_t tolerated_crashes(const Round& round, const StackRelease& release, const ReleaseView& view,
                           size_t index, const Task& task) const;
  bool has_failed(Round& round, const StackRelease& release, const ReleaseView& view, size_t index);
  bool has_passed(Round& round, const ReleaseView& view, size_t index);

  std::vector<Watch> watches_;  // in the order of the release
};

}  // namespace es::orchestrator
