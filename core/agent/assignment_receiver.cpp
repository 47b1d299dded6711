#include "core/agent/assignment_receiver.h"

#include <utility>

#include "core/wire/codec.h"

namespace es::agent {

void AssignmentReceiver::reset(uint64_t session) {
  *this = {};
  session_ = session;
}

bool AssignmentReceiver::receive(const wire::Assignments& assignments) {
  if (assignments.sequence != sequence_ + 1) return false;
  sequence_ = assignments.sequence;
  for (const TaskId id : assignments.removed) {
    if (ids_.erase(id) > 0) std::erase_if(tasks_, [&](const Task& task) { return task.id == id; });
  }
  return true;
}

bool AssignmentReceiver::collect(const wire::Assignments& part, SpecPool& specs) {
  for (const Task& task : part.put) {
    if (!ids_.insert(task.id).second)
      std::erase_if(tasks_, [&](const Task& earlier) { return earlier.id == task.id; });
    const bool has_known_spec = specs.share(tasks_.emplace_back(task));
    bytes_ += sizeof(Task) + (has_known_spec ? 0 : wire::encoded_size(*task.spec));
  }
  return ids_.size() <= kMaxTasksInSet;
}

std::vector<Task> AssignmentReceiver::take_tasks() {
  bytes_ = 0;
  return std::exchange(tasks_, {});
}

std::set<TaskId> AssignmentReceiver::complete_set() {
  has_complete_set_ = true;
  return std::exchange(ids_, {});
}

}  // namespace es::agent
