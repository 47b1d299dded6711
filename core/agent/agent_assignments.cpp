// Agent: handles the assignments of a leader. A complete set replaces the present tasks.

#include <algorithm>
#include <utility>

#include "core/agent/agent.h"
#include "core/wire/codec.h"

namespace es::agent {

bool Agent::assign(WallTime wall, const wire::Assignments& assignments) {
  if (assignments.session != session_) return true;  // of an older session
  if (assignments.sequence != assignment_sequence_ + 1) return false;
  assignment_sequence_ = assignments.sequence;

  // Removals first, because new tasks may need the resources that they free.
  for (const TaskId id : assignments.removed) {
    forget(id);
    if (partial_set_.ids.erase(id) > 0)
      std::erase_if(partial_set_.tasks, [&](const Task& task) { return task.id == id; });
  }
  if (assignments.released) volumes_.set_assignments(*assignments.released);
  if (assignments.images) images_.set_retention(*assignments.images, effects_);
  if (assignments.devices) devices_.set_requested(assignments.devices->names);
  update_network(network_.apply(assignments));
  files_.apply(assignments, effects_);
  if (assignments.complete) return collect_set(wall, assignments);
  for (const Task& task : assignments.put) accept(wall, task);
  return true;
}

// A set replaces the present tasks only when all of it has arrived. Before that, it is unknown
// which tasks are missing in it, and these still have their reservations. If a task arrives twice,
// the later version counts.
bool Agent::collect_set(WallTime wall, const wire::Assignments& part) {
  for (const Task& task : part.put) {
    const bool is_new = partial_set_.ids.insert(task.id).second;
    if (!is_new)
      std::erase_if(partial_set_.tasks, [&](const Task& earlier) { return earlier.id == task.id; });
    const bool has_known_spec = specs_.share(partial_set_.tasks.emplace_back(task));
    partial_set_.bytes += sizeof(Task) + (has_known_spec ? 0 : wire::encoded_size(*task.spec));
  }
  if (partial_set_.ids.size() > kMaxTasksInSet) return false;
  if (part.more) {
    if (partial_set_.bytes > kMaxPartialSetBytes) accept_partial_set(wall);
    return true;
  }
  has_complete_set_ = true;
  offline_ = {};
  forget_unassigned();
  accept_partial_set(wall);
  partial_set_.ids.clear();
  specs_.prune();
  return true;
}

void Agent::accept_partial_set(WallTime wall) {
  partial_set_.bytes = 0;
  for (const Task& task : std::exchange(partial_set_.tasks, {})) accept(wall, task);
}

void Agent::forget_unassigned() {
  std::vector<TaskId> unassigned;
  for (const auto& [id, local] : tasks_) {
    if (!partial_set_.ids.contains(id)) unassigned.push_back(id);
  }
  for (const TaskId id : unassigned) forget(id);
  stop_unclaimed(partial_set_.ids);
}

void Agent::drop_partial_set() {
  partial_set_.ids.clear();
  network_.drop_partial_set();
  files_.drop_partial_set();
  partial_set_.tasks.clear();
  partial_set_.bytes = 0;
  specs_.prune();
}

}  // namespace es::agent
