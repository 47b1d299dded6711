#pragma once
// Runs the command of `docker exec`. See "For a client's command" in docs/formats/shim.md.

#include "services/shim/options.h"

namespace es::shim {

// Returns the exit code of the command; 126, as Docker does, if it did not start.
int run_exec(const Options& options, char** envp);

}  // namespace es::shim
