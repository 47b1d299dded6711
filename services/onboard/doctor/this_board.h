#pragma once
// Runs all checks of `edgeswarm doctor` on this machine.

#include <string>

#include "services/client/cli/onboard.h"
#include "services/client/console/console.h"
#include "services/client/console/exit_code.h"

namespace es::client {

// Prints the findings, and returns the exit code. `path` is the value from declare_config().
Result<int> check_this_board(const Console& console, const std::string& endpoint,
                             const std::string& path, cli::DoctorMode mode);

}  // namespace es::client
