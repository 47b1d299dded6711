#pragma once
// Stops the tasks of this machine in order, also without a daemon
// (docs/internals/design/tasks.md#shutdown).

#include <string>

#include "services/client/cli/onboard.h"

namespace es::client::cli {

// `config_path` is the value from declare_config(). Returns the exit code.
Result<int> shut_down_this_board(Call& call, const std::string& config_path, ShutdownMode mode);

}  // namespace es::client::cli
