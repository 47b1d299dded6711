#pragma once
// Shows why a deploy has failed, in the words of the program itself.

#include "services/cli/client/engine_client.h"
#include "services/cli/console.h"

namespace es::cli {

// Prints the last lines of the newest of `tasks` that has failed or is unhealthy, on standard error.
// Prints nothing if there is no such task, or if its output is gone.
void print_last_output(const Console& console, EngineClient& engine, const Json& tasks);

}  // namespace es::cli
