#pragma once
// Runs all checks of `edgeswarm doctor` on this machine.

#include <string>

#include "services/cli/command.h"

namespace es::cli {

// Prints the findings, and returns the exit code. `path` is the value from declare_config().
Result<int> check_this_board(Call& call, const std::string& path, bool fixes);

}  // namespace es::cli
