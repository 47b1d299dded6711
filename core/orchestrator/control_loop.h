#pragma once
// ControlLoop: compares the desired state with the observed state, once per run. It exists while
// one leader leads. What it remembers (when it first saw a task, the progress of an update) is lost
// afterwards; the control loop of a new leader needs only the tables.
//
// It is level-triggered: what it does about a service depends only on the tables, not on what has
// changed in them. A second run writes nothing. Changes only determine which objects it checks, so
// that a change costs the same with ten tasks and with ten thousand:
//
//     changed                            checked
//     a service, or one of its tasks     the service
//     a node, or its liveness            the node, and the services that have tasks there, are
//                                        global, or are being updated
//     the cluster's settings             everything
//     anything                           the releases that are under way
//
// The caller must wait until the writes are applied before the next run, and then pass the draft to
// the scheduler.

#include <memory>
#include <vector>

#include "core/base/prng.h"
#include "core/base/time.h"
#include "core/orchestrator/restart_decision.h"
#include "core/state/draft.h"
#include "core/state/event.h"
#include "core/state/liveness.h"
#include "core/state/waiting.h"

namespace es::orchestrator {

class ControlLoop {
 public:
  // `seed`: for the ids of tasks.
  explicit ControlLoop(uint64_t seed);
  ~ControlLoop();

  // Call this for each change of the tables, but not for changes of a draft, which run() sees.
  void on_event(const state::Event& event);
  // Makes the next run check everything, like the first one. Call this after a change was refused.
  void resync();
  // If true, call resync() also when the wall clock has jumped.
  bool has_scheduled_jobs() const;

  // Reconciles the objects that are due, and writes to `draft`. Returns when the next run is due if
  // nothing changes before, or kNever. `wall` is only for timestamps and schedules.
  Instant run(state::Draft& draft, const state::Liveness& liveness, Instant now, WallTime wall);

  // Tasks that an update created to replace others, and that have no node yet. They may use the
  // resources that these release.
  const state::Successors& successors() const;
  // Returns the decisions of the last run, once.
  std::vector<RestartDecision> take_restart_decisions();

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace es::orchestrator
