#pragma once
// PendingQueue: the tasks that wait for a node. These are the ones that the draft writes, and those
// in the tables that it does not change.

#include <map>
#include <set>
#include <vector>

#include "core/state/draft.h"
#include "core/state/reservations.h"

namespace es::scheduler {

class PendingQueue {
 public:
  explicit PendingQueue(const state::Draft& draft) : draft_(draft) {
    draft.each_change([&]<class T>(const state::Altered<T>& altered) {
      if constexpr (std::is_same_v<T, Task>) {
        if (altered.after && state::needs_node(*altered.after))
          drafted_[state::group_of(*altered.after)].push_back(altered.after);
      }
    });
  }

  // Groups with a task that the draft writes.
  std::set<state::TaskGroup> drafted_groups() const {
    std::set<state::TaskGroup> groups;
    for (const auto& [group, tasks] : drafted_) groups.insert(groups.end(), group);
    return groups;
  }
  std::set<state::TaskGroup> groups() const {
    std::set<state::TaskGroup> groups = drafted_groups();
    for (const auto& [group, ids] : draft_.base().waiting_tasks()) groups.insert(group);
    return groups;
  }

  // Calls visit(task) for each task of the group until it returns false. Tasks that the draft
  // writes come first.
  template <class Visit>
  void each(const state::TaskGroup& group, Visit visit) const {
    if (const auto drafted = drafted_.find(group); drafted != drafted_.end()) {
      for (const state::Ref<Task>& task : drafted->second) {
        if (!visit(task)) return;
      }
    }
    const auto committed = draft_.base().waiting_tasks().find(group);
    if (committed == draft_.base().waiting_tasks().end()) return;
    for (const TaskId id : committed->second) {
      if (!draft_.writes(id) && !visit(draft_.task(id))) return;
    }
  }
  // Null if there is none.
  state::Ref<Task> first_of(const state::TaskGroup& group) const {
    state::Ref<Task> first;
    each(group, [&](const state::Ref<Task>& task) {
      first = task;
      return false;
    });
    return first;
  }

 private:
  const state::Draft& draft_;
  std::map<state::TaskGroup, std::vector<state::Ref<Task>>> drafted_;
};

}  // namespace es::scheduler
