#pragma once
// The state of the floating address, for `info` and `doctor`.

#include <string>

#include "services/cli/client/document.h"

namespace es::cli {

// Returns one line with the address, its holder and any error. `floating`: Swarm.FloatingAddr of
// /info.
std::string floating_text(const Json& floating);

}  // namespace es::cli
