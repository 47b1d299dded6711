#pragma once
// Scheduler: chooses nodes for waiting tasks, or explains why there is none. Each leader has its
// own. It remembers only recent failures, and the explanations for waiting tasks.
//
// Among the nodes that pass all filters, it chooses the one with the fewest tasks of the service, as
// Docker Swarm does, and then the one whose memory would be least full
// (docs/internals/design/tasks.md#placement). A node on which the service failed five times in five
// minutes comes last. Preferences take priority and spread tasks over label values.
//
// It tries tasks without a node again when one may fit: after a change of a node, or of the
// resources that its tasks use.

#include <map>
#include <set>

#include "core/base/time.h"
#include "core/placement/pending_reason.h"
#include "core/scheduler/failures.h"
#include "core/scheduler/room_maker.h"
#include "core/state/draft.h"
#include "core/state/event.h"
#include "core/state/liveness.h"
#include "core/state/waiting.h"

namespace es::scheduler {

class Scheduler {
 public:
  // Call this when the tables have changed, but not for changes of a draft, which run() sees.
  void on_event(const state::Event& event);
  // Makes the next run try every waiting task, as the first one does. Call this when a write was
  // refused.
  void resync();

  // Call this on the draft after the control loop. Without a change, a second run writes nothing.
  // `wall` is only for timestamps. `successors` go first. `moves` are those of the rebalancer.
  void run(state::Draft& draft, const state::Liveness& liveness, Instant now, WallTime wall,
           const state::Successors& successors = {}, const RoomMoves& moves = {});
  // When run() must be called even if nothing changes.
  Instant next_deadline() const { return reports_due_; }

 private:
  template <class T>
  void track(const state::Altered<T>&) {}
  void track(const state::Altered<Node>&) { needs_resync_ = true; }
  void track(const state::Altered<VolumeCopy>&) { needs_resync_ = true; }
  void track(const state::Altered<Service>& service);
  void track(const state::Altered<Task>& task);

  FailureTracker failures_;
  // Why the tasks of a group have no node. The status of each task says the same.
  std::map<state::TaskGroup, placement::PendingReason> reasons_;
  std::set<state::TaskGroup> shrunk_groups_;  // groups that a task has left since the last run
  bool needs_resync_ = true;
  // After a service has named devices or host paths, its tasks wait until all nodes have looked for
  // them, but not beyond this time. Otherwise, the quickest node would get them all, and keep them.
  Instant reports_due_ = kNever;
  bool has_new_names_ = false;  // since the last run
  uint64_t seen_liveness_changes_ = 0;
  RoomMoves seen_moves_;
};

}  // namespace es::scheduler
