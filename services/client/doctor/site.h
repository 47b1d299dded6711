#pragma once
// The checks of `doctor --site`: whether the cluster can be left alone
// (docs/guide/sites/site.md#before-you-leave-the-site).

#include "services/client/console/console.h"
#include "services/client/console/exit_code.h"

namespace es::client {

// Prints the findings, and returns the exit code. Errors: those of the manager; kUnavailable on a worker.
Result<int> check_this_site(const Console& console, const std::string& endpoint);

}  // namespace es::client
