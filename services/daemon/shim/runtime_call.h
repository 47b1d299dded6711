#pragma once
// Runs `crun run --detach` (or runc) once. The runtime writes to the container's
// output pipes, so its last output is the reason if it fails.

#include "services/daemon/shim/options.h"
#include "services/daemon/shim/records.h"

namespace es::daemon::shim {

// Replaces this process, a new child, with the runtime.
[[noreturn]] void exec_runtime(const Options& options, char** envp, int output_end, int error_end);

// Returns the container's process id, or 0 or less if it does not run. In that case, `reason`
// contains the error, usually what the runtime wrote to its standard error, which is read from
// `errors`. Always closes `output_end` and `error_end`.
int run_runtime(const Options& options, char** envp, int output_end, int error_end, int errors,
                Reason& reason);

}  // namespace es::daemon::shim
