#pragma once
// LogSaver: saves the end of the output of failed tasks
// (docs/internals/design/tasks.md#saved-logs). A node saves that of its own tasks. A manager also
// fetches a copy for each failure in its tables. A saved log is removed with its task.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/base/backoff.h"
#include "core/node/local_node.h"
#include "platform/linux/loop/timer.h"
#include "services/daemon/logs/log_stream.h"
#include "services/daemon/logs/saved_log_store.h"

namespace es::daemon {

class LogSaver {
 public:
  // All of them outlive this object.
  struct Ports {
    loop::Loop& loop;
    SavedLogStore& store;
    StreamRelay& relay;
    std::function<const node::LocalNode&()> node;  // not called before start()
    std::function<std::string(TaskId)> directory;  // of a task's output on this node
  };

  explicit LogSaver(Ports ports);

  // Call this once, when the agent has restored its tasks. Handles what has happened while no
  // daemon ran: failures, and the loss of the logs in memory.
  void start(const std::vector<ports::AdoptedContainer>& containers);

  // Call this before the agent handles the exit.
  void container_exited(TaskId task, const ports::ContainerExited& exit);
  void table_changed(const state::Event& change);
  void node_statuses_changed();

 private:
  void fetch_missing();
  void fetch(const Task& task);
  std::vector<TaskId> unknown_tasks() const;
  void remove_unknown();

  Ports ports_;
  std::map<TaskId, uint64_t> copied_;  // how many failures the task had when it was fetched
  std::set<NodeId> fetching_;
  std::set<NodeId> unreachable_;  // until retry_timer_ fires
  Backoff backoff_{seconds(2), minutes(10)};
  loop::Timer fetch_timer_;
  loop::Timer retry_timer_;
  loop::Timer removal_timer_;
  std::shared_ptr<int> alive_ = std::make_shared<int>();  // the relay may call back later
};

}  // namespace es::daemon
