#pragma once
// For commands that take several names: an error for one name does not stop the others.

#include <functional>
#include <string>
#include <vector>

#include "services/client/cli/command.h"

namespace es::client::cli {

// Calls `action` for each name, and prints each error on a line. Returns the exit code:
// kExitFailure if any call failed.
int for_each_name(const Console& console, const std::vector<std::string>& names,
                  const std::function<Status(const std::string& name)>& action);

}  // namespace es::client::cli
