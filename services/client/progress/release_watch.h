#pragma once
// Shows what the leader does with a release. Nothing here has an effect on the release.

#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"

namespace es::client {

struct ReleaseWatch {
  std::string request_id;  // empty: wait for the services of `stack` as they are
  std::string stack;       // empty: all stacks of the request
  bool quiet = false;
  Duration timeout = minutes(10);  // while no service shows anything new
  // After the success, a service that does not run for this long is an error. Nothing: it is none.
  std::optional<Duration> fault_timeout = seconds(6);
  // Gets the last output of the task that has failed the release; may be empty.
  std::function<void(const std::vector<std::string>& lines)> on_failed_task = {};
};

// Returns when the release has succeeded, and no service is starting. Prints the cause of a failure
// with the output of the task. Errors: kPrecondition if the release has failed, was replaced or still
// waits after a minute; Reason::kInterrupted; kNotFound; those of the daemon, after a minute.
Status watch_release(const Console& console, EngineClient& engine, const ReleaseWatch& options);

}  // namespace es::client
