#pragma once
// OneOffTask: the container in which `stack run` executes its command (core/orchestrator/one_off.h).

#include "services/cli/client/engine_client.h"

namespace es::cli {

class OneOffTask {
 public:
  explicit OneOffTask(const std::string& endpoint) : endpoint_(endpoint) {}
  // Removes the container. If this process dies instead, the cluster does that.
  ~OneOffTask();

  // Waits until the container runs, and returns the ID of its task. `service` may lack the name of its stack, if only one stack has
  // it. Errors: kPrecondition, with the reason why it cannot start; those of the daemon.
  Result<std::string> start(const std::string& service, const std::vector<std::string>& args);

 private:
  const std::string endpoint_;
  std::string name_;      // of its service
  std::string task_id_;   // empty until it has a task
  os::FileHandle lease_;  // the service exists while this connection does
};

}  // namespace es::cli
