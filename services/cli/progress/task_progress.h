#pragma once
// Calculates the progress of a service's tasks from the current state of the cluster, with the
// rules of Docker's client.

#include <string>
#include <vector>

#include "services/json/json_fwd.h"

namespace es::cli {

using json::Json;

constexpr int kStepsToRunning = 9;       // number of states from "new" to "running"
constexpr size_t kMaxProgressBars = 20;  // as in Docker; for more tasks, only the total is shown

struct ProgressLine {
  std::string label;       // "overall progress", "2/5"
  std::string text;        // "running", an error
  int steps = 0;           // of kStepsToRunning; 0: no bar
  bool is_detail = false;  // about one task, without an error; shown only on a terminal

  bool operator==(const ProgressLine&) const = default;
};

struct TaskProgress {
  std::vector<ProgressLine> lines;
  bool is_converged = false;
  bool is_job = false;
  bool is_idle = false;  // converged, and there is no task that could fail
  // Why the service appears to make no more progress; empty if it is converged or progressing.
  std::string stall_reason;
  bool has_failed = false;  // with `stall_reason`: the stall is a failure
};

// Returns the progress of `service`. `tasks` are its up-to-date tasks; `nodes` are all nodes.
TaskProgress measure_progress(const Json& service, const Json& tasks, const Json& nodes);

}  // namespace es::cli
