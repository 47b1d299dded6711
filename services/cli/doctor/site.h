#pragma once
// The checks of `doctor --site`: whether the cluster can be left alone (docs/guide/before-you-leave.md).

#include "services/cli/command.h"

namespace es::cli {

// Prints the findings, and returns the exit code. Errors: those of the manager; kUnavailable on a worker.
Result<int> check_this_site(Call& call);

}  // namespace es::cli
