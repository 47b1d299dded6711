#pragma once
// Describes how two specifications differ.

#include <string>
#include <vector>

#include "services/shared/json/json_fwd.h"

namespace es::daemon::api {

using json::Json;

// Returns one text for each member that differs, at any depth: "Mode.Replicated.Replicas: 1 -> 2".
// A list is only named, because environment variables and arguments may hold passwords. The order
// of members does not count, and a missing member equals an empty object or list.
std::vector<std::string> changes_between(const json::Json& before, const json::Json& after);

}  // namespace es::daemon::api
