#pragma once
// RoomPlan: the moves after which a task fits that fits nowhere now
// (docs/internals/design/tasks.md#placement). The search is greedy and has a bound, so it may miss
// a plan that exists. It never returns one that fails.

#include <optional>
#include <vector>

#include "core/placement/candidate.h"
#include "core/state/draft.h"
#include "core/state/liveness.h"

namespace es::scheduler {

// Each move restarts a program, so a plan with more costs more than it gives.
constexpr size_t kMaxMovesPerPlan = 8;

struct PlannedMove {
  state::Ref<Task> task;
  NodeId to;
};

struct RoomPlan {
  NodeId node;                     // where the task then fits
  std::vector<PlannedMove> moves;  // each fits when those before it have ended; may be empty
};

// Returns the nodes on which the task could run if they had room, as indexes into `candidates`.
std::vector<size_t> possible_nodes(const state::Draft& draft, const state::Liveness& liveness,
                                   const placement::Candidates& candidates, const Task& task);

// Returns false if the task has the host's network or host ports, at which clients expect its node.
bool may_move_for_room(const Task& task);

// Returns the running tasks that may move to make room.
std::vector<state::Ref<Task>> movable_tasks(const state::Draft& draft,
                                            const state::Liveness& liveness);

// Returns a plan for `task` with few moves, all of tasks among `movable`; nothing if it finds none.
// Pre: `candidates` counts each of `movable` on its node.
std::optional<RoomPlan> plan_room(const state::Draft& draft, const state::Liveness& liveness,
                                  const placement::Candidates& candidates, const Task& task,
                                  const std::vector<state::Ref<Task>>& movable);

// Returns the task as it would be on the node, for Candidates::add().
Task assigned_to(Task task, NodeId node);
// Counts the task on the node `move.to` instead of its own.
void apply_move(placement::Candidates& candidates, const PlannedMove& move);

}  // namespace es::scheduler
