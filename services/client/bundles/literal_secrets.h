#pragma once
// Finds the secrets that are written out in a stack, which a bundle that is not sealed would publish.

#include <string>
#include <string_view>

#include "services/client/stack/project_path.h"

namespace es::client::bundles {

// Returns true if the name says password, secret or token, and the value is neither empty, a path nor a
// boolean.
bool is_literal_secret(std::string_view name, std::string_view value);

// Returns a sentence that names the first such variable or private key, but never its value; empty if
// there is none. It reads the bound files.
std::string find_literal_secret(const ProjectStack& project);

}  // namespace es::client::bundles
