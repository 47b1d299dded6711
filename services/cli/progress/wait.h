#pragma once
// Waits for a service to converge, at the end of `service create`, `scale`, `update` and
// `rollback`, unless --detach is set.

#include <string>

#include "services/cli/console.h"
#include "services/cli/client/engine.h"

namespace es::cli {

// Waits until the service has converged, and shows the progress unless `quiet` is set. Ctrl-C ends
// the waiting, not the service. Errors: kPrecondition if an update has paused; those of the daemon.
Status wait_until_converged(const Console& console, Engine& engine, const std::string& service_id,
                            bool quiet);

// Ctrl-C has ended the last such wait.
bool was_wait_interrupted();

void pause_for(Duration duration);

}  // namespace es::cli
