#include "core/orchestrator/orphans.h"

namespace es::orchestrator {

void OrphanTracker::orphan(Round& round, NodeId id) {
  const bool is_gone = !round.draft.node(id);
  if (is_gone || round.liveness.of(id) != NodeState::kDown) down_since_.erase(id);
  if (!is_gone) {
    if (round.liveness.of(id) != NodeState::kDown) return;
    const Instant deadline = down_since_.emplace(id, round.now).first->second + kNodeDownTimeout;
    if (round.now < deadline) return round.wake_at(deadline);
  }
  for (const state::Ref<Task>& task : round.draft.tasks_of_node(id)) {
    if (task->status.state < TaskState::kAssigned || is_terminal(task->status.state)) continue;
    if (task->may_resume() && !is_gone) continue;
    round.set_observed(*task, TaskState::kOrphaned,
                       is_gone ? "Task belonged to a node that has been deleted"
                               : "Task belonged to a node that has been down for 24 hours",
                       "");
  }
}

}  // namespace es::orchestrator
