#pragma once
// Waits for a service to converge, at the end of `service create`, `scale`, `update` and
// `rollback`, unless --detach is set.

#include <string>

#include "services/cli/client/engine_client.h"
#include "services/cli/console.h"

namespace es::cli {

// Waits until the service has converged, and shows the progress unless `quiet` is set. Ctrl-C ends
// the wait with success, and leaves the service unchanged. Errors: kPrecondition if an update has
// paused, or if tasks have ended and cannot be restarted; those of the daemon.
Status wait_until_converged(const Console& console, EngineClient& engine,
                            const std::string& service_id, bool quiet);

// True if Ctrl-C ended the last wait_until_converged().
bool was_wait_interrupted();

// Sleeps for `duration`, or until a signal is handled.
void sleep_for(Duration duration);

}  // namespace es::cli
