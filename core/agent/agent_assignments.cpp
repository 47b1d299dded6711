// Agent: handles the assignments of a leader. A complete set replaces the present tasks.

#include <algorithm>
#include <utility>

#include "core/agent/agent.h"
#include "core/base/planted_bug.h"
#include "core/wire/codec.h"

namespace es::agent {

bool Agent::assign(WallTime wall, const wire::Assignments& assignments) {
  if (assignments.session != session_) return true;  // of an older session
  if (assignments.sequence != assignment_sequence_ + 1 && !ES_PLANTED(assignment_lost))
    return false;
  assignment_sequence_ = assignments.sequence;

  // Removals first, because new tasks may need the resources that they free.
  for (const TaskId id : assignments.removed) {
    forget(id);
    if (ES_PLANTED(removed_from_no_set)) continue;
    if (named_.erase(id) > 0)
      std::erase_if(gathered_, [&](const Task& task) { return task.id == id; });
  }
  if (auto update = facts_.learn(assignments)) effects_.push_back(std::move(*update));
  files_.learn(assignments, effects_);
  if (assignments.complete) return gather(wall, assignments);
  for (const Task& task : assignments.put) accept(wall, task);
  return true;
}

// A set replaces the present tasks only when all of it has arrived. Before that, it is unknown
// which tasks are missing in it, and these still have their reservations. If a task arrives twice,
// the later version counts.
bool Agent::gather(WallTime wall, const wire::Assignments& part) {
  for (const Task& task : part.put) {
    const bool is_new = named_.insert(task.id).second;
    if (!is_new)
      std::erase_if(gathered_, [&](const Task& earlier) { return earlier.id == task.id; });
    const bool has_known_spec = specs_.share(gathered_.emplace_back(task));
    gathered_bytes_ += sizeof(Task) + (has_known_spec ? 0 : wire::encoded_size(*task.spec));
  }
  if (named_.size() > kMaxTasksNamed) return false;
  if (part.more) {
    if (gathered_bytes_ > kMaxPartialSetBytes) accept_gathered(wall);
    return true;
  }
  has_set_ = true;
  offline_start_ = offline_recall_ = kNever;
  forget_unnamed();
  accept_gathered(wall);
  named_.clear();
  specs_.prune();
  return true;
}

void Agent::accept_gathered(WallTime wall) {
  gathered_bytes_ = 0;
  for (const Task& task : std::exchange(gathered_, {})) accept(wall, task);
}

void Agent::forget_unnamed() {
  std::vector<TaskId> unnamed;
  for (const auto& [id, local] : tasks_) {
    if (!named_.contains(id)) unnamed.push_back(id);
  }
  for (const TaskId id : unnamed) forget(id);
}

void Agent::drop_partial_set() {
  named_.clear();
  facts_.drop_partial_set();
  files_.drop_partial_set();
  gathered_.clear();
  gathered_bytes_ = 0;
  specs_.prune();
}

}  // namespace es::agent
