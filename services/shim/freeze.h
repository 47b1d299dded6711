#pragma once
// Freezes cgroups, and thaws them again whatever happens to the daemon. See "As a freezer" in
// docs/formats/shim.md.

#include "services/shim/options.h"

namespace es::shim {

int run_freeze(const Options& options);

}  // namespace es::shim
