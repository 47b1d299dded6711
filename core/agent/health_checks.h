#pragma once
// HealthChecks: decides when the containers of a node are probed, and what the results mean. The
// rules are Docker's (docs/internals/design/tasks.md#health-checks), but there are more probes
// until the first success.

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/agent/effects.h"
#include "core/base/backoff.h"
#include "core/model/health.h"

namespace es::agent {

// Fills in what the service leaves open, from the image and then from the defaults. The test of the
// result begins with "CMD". Returns nothing if the container has no check.
std::optional<HealthCheck> effective_check(const std::optional<HealthCheck>& of_service,
                                           const ports::ImageConfig& image);

// Returns ": " and both ends of the last probe's output, in one line; nothing if it had none.
std::string last_output(const Health& health);

class HealthChecks {
 public:
  // The container runs. Its start period begins with the next tick(). With `is_advisory`, the probes
  // go on when it is unhealthy.
  void watch(TaskId task, HealthCheck check, bool is_advisory = false);
  // Requests no more probes. Keeps the log only if it explains why the task has failed.
  void stop(TaskId task);
  // Drops the task's state and its log.
  void forget(TaskId task);

  // Requests the probes that are due. Returns when to call it again.
  Instant tick(Instant now, std::vector<Effect>& effects);
  // Records the result of a ProbeContainer. Returns the new health state if it has changed.
  std::optional<HealthState> record_probe(Instant now, TaskId task, Probe probe);

  // Returns null if the task has no check. Valid until the next non-const call.
  const Health* find(TaskId task) const;

 private:
  struct Watched {
    HealthCheck check;
    bool is_advisory = false;
    Health health = {};
    Instant start_period_end = kNever;
    Instant due = kNever;  // of the next probe, or of the one that runs
    // Of the next probe at the check's own interval. Those before it only look for the first success,
    // so that a service is not unreachable for a whole interval; their failures do not count.
    Instant regular_due = kNever;
    Backoff early{milliseconds(250), seconds(2)};

    // Call this when the probe that was due has ended.
    Duration early_delay(Instant now);
    bool is_starting(Instant at) const {
      return health.state == HealthState::kStarting && at < start_period_end;
    }
  };

  void schedule(Instant now, TaskId task, Watched& watched, Duration early_delay);

  std::map<TaskId, Watched> watched_;
  std::set<TaskId> added_;  // since the last tick
  std::set<std::pair<Instant, TaskId>> waiting_;
  std::set<TaskId> in_flight_;  // probes without a result yet
};

}  // namespace es::agent
