#pragma once
// Calculates the progress of a service's tasks from the current state of the cluster, with the
// rules of Docker's client.

#include <string>
#include <vector>

#include "services/shared/json/json_fwd.h"

namespace es::client {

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

// A slot, or a node of a global service.
struct SlotProgress {
  std::string key;
  uint64_t end_count = 0;  // how often its tasks of the current specification have ended
  // Why it has no running task, if its last one has ended or no node can take it; otherwise empty.
  std::string cause;
  bool is_pending = false;    // no node can take it
  bool is_unhealthy = false;  // its task runs, but fails its health check
};

struct TaskProgress {
  std::vector<ProgressLine> lines;
  std::string summary;  // all of them as one line: "1/2 running; preparing"
  std::vector<SlotProgress> slots;
  std::string obstacle;  // the message of a task whose dependency needs the user; empty if none
  bool is_converged = false;
  bool is_job = false;
  bool is_idle = false;  // converged, and there is no task that could fail
  // Why the service appears to make no more progress; empty if it is converged or progressing.
  std::string stall_reason;
  bool has_failed = false;  // with `stall_reason`: the stall is a failure
};

// Returns the progress of `service`. `tasks` are its up-to-date tasks; `nodes` are all nodes.
TaskProgress measure_progress(const Json& service, const Json& tasks, const Json& nodes);

// Returns why a task has ended or is pending, with its node: "task: non-zero exit (1) (on pi-2)".
// Empty if it does neither, or was stopped.
std::string cause_of(const Json& task, const Json& nodes);

}  // namespace es::client
