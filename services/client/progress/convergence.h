#pragma once
// Convergence: decides from repeated polls of the cluster whether a service has converged, or has
// failed, and why.

#include <map>
#include <optional>
#include <string>

#include "core/base/time.h"
#include "services/client/progress/task_progress.h"

namespace es::client {

class Convergence {
 public:
  enum class Outcome { kWait, kConverged, kFailure };
  struct Step {
    Outcome outcome = Outcome::kWait;
    std::vector<ProgressLine> lines;
    std::string error;  // with kFailure
    // With kFailure: the update was paused or rolled back, and `error` lacks update_cause().
    bool has_update_failed = false;
  };

  // Evaluates one poll. A service has converged when its update has ended, and all its tasks have
  // kept running for its update monitor period (UpdateConfig.Monitor); a job, when it is complete.
  // The cluster keeps trying after a failure, so a later step may have another outcome.
  Step step(const Json& service, const Json& tasks, const Json& nodes, Instant now);

  // Returns cause_of() the task that made the update fail. `tasks` are all tasks of the service.
  std::string update_cause(const Json& tasks, const Json& nodes) const;

 private:
  void check_stall(const TaskProgress& progress, Instant now, Step& step);
  void check_slots(const Json& service, const TaskProgress& progress, Instant now, Step& step);
  void verify(const Json& service, const TaskProgress& progress, Instant now, Step& step);

  std::optional<Instant> converged_since_;
  std::optional<Instant> stalled_since_;
  std::optional<Instant> pending_since_;
  Instant unhealthy_since_ = kNever;
  std::map<std::string, uint64_t> old_end_counts_;  // by slot: the ends that say nothing new
  std::string failure_message_;  // of the update; names the task, but only until a rollback ends
};

}  // namespace es::client
