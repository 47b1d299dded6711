#pragma once
// Runs one probe of a health check through `crun exec` (or runc). The shim enforces the timeout, so
// a probe that hangs also ends if the daemon dies. See "As a probe" in docs/formats/shim.md.

#include "services/shim/options.h"

namespace es::shim {

// Returns the exit code of the probe. After a timeout, the shim ends by SIGALRM instead.
int run_probe(const Options& options, char** envp);

}  // namespace es::shim
