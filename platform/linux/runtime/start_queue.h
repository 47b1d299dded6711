#pragma once
// StartQueue: holds the containers that have been asked for but do not run yet. It attaches their
// volumes, and limits how many of them start at a time.

#include <deque>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "core/ports/runtime.h"
#include "platform/linux/loop/timer.h"
#include "platform/linux/volumes/local_volumes.h"

namespace es::runtime {

class StartQueue {
 public:
  // The references outlive the queue. It calls the functions from the loop, never from inside a call
  // of its own functions.
  struct Ports {
    loop::Loop& loop;
    volumes::LocalVolumes& volumes;
    // Starts the shim. Returns true if the container has a bind mount, which may hang.
    std::function<Result<bool>(const ports::ContainerConfig&)> launch;
    std::function<void(TaskId, std::string reason)> on_failure;
  };

  explicit StartQueue(Ports ports) : ports_(std::move(ports)) {}

  void add(ports::ContainerConfig config);
  // Makes the start of a container fail, if it has not been launched. Returns false otherwise.
  bool stop(TaskId task);
  // Forgets a container that has not been launched, without an event.
  void remove(TaskId task);
  // The launched container runs, or has failed, and so makes room for another start.
  void finish(TaskId task);
  // Returns true if the container waits for its volumes or for its turn.
  bool is_waiting(TaskId task) const;

 private:
  struct Start {
    Instant begun;
    bool has_bind_mount;
  };

  void attach_volumes(ports::ContainerConfig config);
  void fail_later(TaskId task, std::string reason);
  void process_queue();
  size_t count_active_starts() const;
  bool cancel_waiting(TaskId task);

  const Ports ports_;
  // The containers that wait for their volumes; true: stop() was called meanwhile.
  std::map<TaskId, bool> attaching_;
  std::deque<ports::ContainerConfig> waiting_;  // at most kMaxQueuedStarts
  // At most kMaxConcurrentStarts, plus kMaxHangingStarts starts that hang.
  std::map<TaskId, Start> starting_;
  std::vector<std::pair<TaskId, std::string>> undelivered_;  // failures
  loop::Timer timer_{ports_.loop, [this] { process_queue(); }};
};

}  // namespace es::runtime
