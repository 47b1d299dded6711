#pragma once
// DependencyWatch: decides which tasks must wait for a dependency
// (docs/internals/design/releases.md#dependencies). The answer travels with the assignment, as
// Task::waits_for, and never enters the log.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/model/dependency.h"
#include "core/state/event.h"
#include "core/state/liveness.h"
#include "core/state/tables.h"

namespace es::dispatcher {

class DependencyWatch {
 public:
  void on_event(const state::Event& event);
  // The node may have rebooted, so what the tables say about its containers no longer counts.
  void session_opened(const state::Tables& tables, NodeId node);
  // The tables have a status of the task that its node has reported in the present session.
  void confirm(NodeId node, TaskId task);

  // Sets Task::waits_for of a task that is about to be sent, and watches it from now on.
  Task annotated(const state::Tables& tables, Task task);
  // Returns the watched tasks that must be sent again. Call this before annotated().
  std::vector<state::Ref<Task>> outdated(const state::Tables& tables,
                                         const state::Liveness& liveness);

 private:
  const TaskWait& reason_for(const state::Tables& tables, const Task& task);
  bool has_spec_run(const state::Tables& tables, const Task& task);
  bool is_on_lost_nodes(const state::Tables& tables, const std::string& service) const;
  TaskWait unmet_reason(const state::Tables& tables, const Dependency& dependency) const;
  bool is_known_to_run(const Task& task) const;

  std::map<TaskId, TaskWait> sent_;  // Task::waits_for of the watched tasks
  // By the value of kDependsOnLabel, the owner of the network, has_spec_run(), and whether a
  // release changes the service;
  // valid until the next change
  std::map<std::tuple<std::string, std::string, bool, bool>, TaskWait> reasons_;
  std::map<std::pair<ServiceId, Version>, bool> specs_run_;  // as long as `reasons_`
  std::set<NodeId> down_;
  std::map<NodeId, std::set<TaskId>> unconfirmed_;  // no set is empty
  std::set<NodeId> ready_;
  uint64_t seen_liveness_changes_ = 0;
  std::set<NodeId> registered_;  // have had a session with this leader
  bool has_changed_ = false;
};

}  // namespace es::dispatcher
