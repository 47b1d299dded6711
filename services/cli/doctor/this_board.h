#pragma once
// Runs the checks of `edgeswarm doctor`: those of this machine, or those of the site.

#include <string>

#include "services/cli/command.h"

namespace es::cli {

// Prints the findings, and returns the exit code. `path` is the value from declare_config().
Result<int> check_this_board(Call& call, const std::string& path, bool fixes);

// The same for `doctor --site`. Errors: those of the manager; kUnavailable on a worker.
Result<int> check_this_site(Call& call);

}  // namespace es::cli
