#pragma once
// Round: gives nodes to the waiting tasks in one run of the scheduler, and counts what they reserve.

#include <map>
#include <set>

#include "core/scheduler/failures.h"
#include "core/scheduler/node_filter.h"
#include "core/scheduler/pending_queue.h"
#include "core/scheduler/room_maker.h"

namespace es::scheduler {

class Round {
 public:
  // The references outlive this object. For `awaits_reports`, see NodeFilter.
  Round(state::Draft& draft, const state::Liveness& liveness, const FailureTracker& failures,
        Instant now, WallTime wall, bool awaits_reports, const RoomMoves& moves);

  // Places the tasks of `groups`. Returns each group that has a task left, with one such task.
  std::map<state::TaskGroup, state::Ref<Task>> place_groups(
      const PendingQueue& queue, const std::set<state::TaskGroup>& groups,
      const state::Successors& successors);

  // Pre: the task finds no node.
  placement::PendingReason pending_reason(const Task& task) const;
  // No effect if the task has a node by now.
  void mark_pending(const Task& task, const placement::PendingReason& why);

 private:
  struct Waiting {
    state::Ref<Task> task;
    bool has_one_node = false;
  };

  void discount_prefetches(ServiceId id);
  void sort_by_priority(std::vector<Waiting>& tasks, const state::Successors& successors) const;
  bool place(const Task& task);
  bool rearrange_for(const Task& task);

  state::Draft& draft_;
  const state::Liveness& liveness_;
  const FailureTracker& failures_;
  const RoomMoves& moves_;
  Instant now_;
  WallTime wall_;
  placement::Candidates candidates_;
  NodeFilter filter_;
  // The tasks that this round has placed, and that could as well run on another node.
  std::vector<state::Ref<Task>> interchangeable_;
};

}  // namespace es::scheduler
