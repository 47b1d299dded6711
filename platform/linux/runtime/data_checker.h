#pragma once
// DataChecker: finds out whether a container has changed a file of its data
// (ports::ContainerExited::is_data_unchanged). It reads nothing until the container has ended.

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/base/id.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/timer.h"

namespace es::runtime {

class DataChecker {
 public:
  // The loop outlives the checker.
  DataChecker(loop::Loop& loop, loop::Post post) : loop_(loop), jobs_(std::move(post), 2) {}

  // Call this just before the container starts. `paths` are those that it may write.
  void begin(TaskId task, std::vector<std::string> paths);
  // Call this when the container has ended. It calls `done` with true if nothing has changed: at once
  // if there is nothing to read, and otherwise within ports::kDataCheckTimeout.
  void check(TaskId task, std::function<void(bool)> done);
  // A check that has begun does not call its `done`.
  void forget(TaskId task);

 private:
  struct Check {
    std::vector<std::string> paths;
    WallTime started_wall;
    Instant started_at;
    Instant deadline = kNever;
    uint64_t job = 0;
    std::function<void(bool)> done = {};
  };

  void finish(TaskId task, bool is_unchanged);
  void expire();

  loop::Loop& loop_;
  std::map<TaskId, Check> checks_;
  loop::Timer timer_{loop_, [this] { expire(); }};
  loop::Jobs jobs_;  // last: its threads end first
};

}  // namespace es::runtime
