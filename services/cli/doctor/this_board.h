#pragma once
// Runs all checks of `edgeswarm doctor` on this machine.

#include <string>

#include "services/cli/command.h"

namespace es::cli {

enum class DoctorMode {
  kCheck,
  kFix,
  kReport,  // prints a bug report instead, and succeeds whatever the findings are
};

// Prints the findings, and returns the exit code. `path` is the value from declare_config().
Result<int> check_this_board(Call& call, const std::string& path, DoctorMode mode);

}  // namespace es::cli
