#pragma once
// ServiceProgress: how far the tasks of a service are with its present specification. The leader
// judges a release by it, and any manager shows it.

#include "core/state/draft.h"
#include "core/state/liveness.h"

namespace es::orchestrator {

struct ServiceProgress {
  ServiceState state = ServiceState::kWaiting;
  // These count slots. A global service has none on a node that is down.
  uint64_t total = 0;
  uint64_t started = 0;   // the container runs, or has done its work
  uint64_t ready = 0;     // of those, the task serves or has done its work
  uint64_t unplaced = 0;  // no node can take the task, and no old one runs
  std::string detail;     // about the task that decides the state; may be empty
  state::Ref<Task> task;  // that task, or the one that has failed before it; may be null
  // The tasks that have failed by their own fault: just now, or for good. Those of the second kind
  // have the desired state `shutdown`.
  std::vector<state::Ref<Task>> failed;
  // The tasks that run, but fail a health check that is only advisory.
  std::vector<state::Ref<Task>> unhealthy;

  bool is_up() const { return state >= ServiceState::kRunning; }
};

// `must_complete`: a task that runs is not ready, as in a job.
ServiceProgress progress_of(const state::Draft& draft, const state::Liveness& liveness,
                            const Service& service, bool must_complete);

// Returns true if the task was rejected because its image is in a registry or on a node that cannot
// be reached.
bool awaits_image(const state::Draft& draft, const state::Liveness& liveness, const Task& task);

// Returns why a task has ended or waits, with its node: "task: non-zero exit (1) (on pi-2)".
std::string cause_of(const state::Draft& draft, const Task& task);

}  // namespace es::orchestrator
