#pragma once
// Convergence: decides from repeated polls of the cluster whether a service has converged, or never
// will.

#include <optional>
#include <string>

#include "core/base/time.h"
#include "services/cli/progress/task_progress.h"

namespace es::cli {

class Convergence {
 public:
  enum class Outcome { kWait, kConverged, kFailure };
  struct Step {
    Outcome outcome = Outcome::kWait;
    std::vector<ProgressLine> lines;
    std::string error;  // with kFailure
  };

  // Evaluates one poll. A service has converged when all its tasks have kept running for its update
  // monitor period (UpdateConfig.Monitor); a job, when it is complete.
  Step step(const Json& service, const Json& tasks, const Json& nodes, Instant now);

 private:
  void check_stall(const TaskProgress& progress, Instant now, Step& step);

  std::optional<Instant> converged_since_;
  std::optional<Instant> stalled_since_;
};

}  // namespace es::cli
