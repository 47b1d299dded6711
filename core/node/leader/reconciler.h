#pragma once
// Reconciler: runs the control loop, the rebalancer, the scheduler and the allocator on a draft, if
// something has changed or one of their deadlines has passed.

#include <vector>

#include "core/allocator/allocator.h"
#include "core/node/step.h"
#include "core/orchestrator/control_loop.h"
#include "core/scheduler/rebalancer.h"
#include "core/scheduler/scheduler.h"

namespace es::node {

class Reconciler {
 public:
  // `seed`: for the IDs of tasks.
  explicit Reconciler(uint64_t seed) : loop_(seed) {}

  // Call this for each change of the tables.
  void on_event(const state::Event& event);
  // Makes a run due, because something outside of the tables has changed.
  void mark_dirty() { dirty_ = true; }
  // Makes a run due that checks everything. Call this after a change was refused.
  void resync();
  bool has_work(Instant now) const { return dirty_ || now >= loop_deadline_; }
  Instant next_deadline() const {
    return earlier(loop_deadline_, loop_.has_scheduled_jobs() ? clock_check_at_ : kNever);
  }
  // Makes a run due if the wall clock has jumped and a job depends on it. Call this in each step.
  void observe_clock(const Step& step);

  // Adds the consequences of the draft and of earlier changes to `draft`. Returns what it decided
  // about tasks that ended or lost their node.
  std::vector<orchestrator::RestartDecision> run(Step& step, state::Draft& draft,
                                                 const state::Liveness& liveness);
  // Removes the new tasks from `actions` for which the tables have no room. The control loop
  // creates them again when others are removed.
  void hold_back_surplus_tasks(Step& step, const state::Tables& tables,
                               std::vector<state::Action>& actions);

 private:
  orchestrator::ControlLoop loop_;
  scheduler::Rebalancer rebalancer_;
  scheduler::Scheduler scheduler_;
  allocator::Allocator allocator_;
  bool dirty_ = true;  // the tables or the node statuses changed since the loop ran
  Instant loop_deadline_ = kNever;
  Instant clock_check_at_;
  Duration clock_offset_;       // the wall clock minus the monotonic one, at the last jump
  bool at_task_limit_ = false;  // tasks were held back
};

}  // namespace es::node
