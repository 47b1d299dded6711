#pragma once
// Round: the data of one run of the control loop.

#include <vector>

#include "core/orchestrator/restart_decision.h"
#include "core/state/reservations.h"
#include "core/state/round.h"
#include "core/state/volume_bindings.h"

namespace es::orchestrator {

struct Round : state::Round {
  std::vector<RestartDecision> restart_decisions = {};
  ReschedulePolicy policy = {};

  // Raises the desired state of the task as it is in the draft now; `task` may be an older copy.
  void set_desired(const Task& task, TaskState desired) {
    const state::Ref<Task> current = draft.task(task.id);
    if (!current || current->desired_state >= desired) return;
    Task changed = *current;
    changed.desired_state = desired;
    if (changed.may_resume()) changed.connectivity = Connectivity::kConnected;
    draft.put(std::move(changed));
  }

  // Shuts down a task that its slot still needs. If its node is down, it may resume later.
  void evict(const Task& task) {
    const state::Ref<Task> current = draft.task(task.id);
    if (!current || current->desired_state >= TaskState::kShutdown) return;
    Task changed = *current;
    changed.desired_state = TaskState::kShutdown;
    const state::Ref<Node> node = draft.node(changed.node_id);
    if (node && liveness.of(node->id) == NodeState::kDown && state::holds_reservation(changed))
      changed.connectivity = Connectivity::kDisconnected;
    draft.put(std::move(changed));
  }

  // Raises the observed state of a task that no agent will report on any more; `task` may be an
  // older copy.
  void set_observed(const Task& task, TaskState observed, const char* message, const char* err) {
    const state::Ref<Task> current = draft.task(task.id);
    if (!current || current->status.state >= observed) return;
    Task changed = *current;
    changed.status.timestamp = wall;
    changed.status.state = observed;
    changed.status.message = message;
    changed.status.err = err;
    draft.put(std::move(changed));
  }
};

// Returns true if the node's tasks must be replaced: it is gone (null), down or drained. A node
// whose state is unknown keeps them (SwarmKit: orchestrator.InvalidNode).
inline bool is_invalid_node(const Round& round, const Node* node) {
  return !node || round.liveness.of(node->id) == NodeState::kDown ||
         node->spec.availability == NodeAvailability::kDrain;
}

// Returns true if the task has a node, and that node is gone, down or drained. While one of its
// volumes moves, the move decides when the task leaves, whether the node is drained or not.
inline bool is_on_invalid_node(const Round& round, const Task& task) {
  if (task.node_id.empty()) return false;
  const std::optional<MovePhase> phase = state::move_phase_of(round.draft, task);
  if (phase && round.liveness.of(task.node_id) != NodeState::kDown)
    return *phase >= MovePhase::kStopping;
  return is_invalid_node(round, round.draft.node(task.node_id).get());
}

}  // namespace es::orchestrator
