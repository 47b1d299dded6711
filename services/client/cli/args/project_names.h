#pragma once
// The names that a command may leave out or shorten in the directory of a Compose project.

#include <string>
#include <vector>

#include "services/client/cli/args/syntax.h"

namespace es::client::cli {

// Call this after Syntax::parse(). If `arguments` is empty, adds the name of the project in the
// working directory. Returns the exit code after an error, and otherwise nothing.
std::optional<int> default_to_project(const Syntax& syntax, std::vector<std::string>& arguments);

// Returns "shop_app.2" for "app.2" if the project in the working directory is the stack shop, and
// that has such a service. Returns `name` otherwise, and also if a service, a stack or a container has
// that name itself.
std::string expand_service_name(const Call& call, const std::string& name);

}  // namespace es::client::cli
