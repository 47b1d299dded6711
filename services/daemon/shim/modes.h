#pragma once
// What the shim does besides supervising a task. docs/internals/formats/shim.md describes each
// mode.

#include "services/daemon/shim/options.h"

namespace es::daemon::shim {

// Runs the command of `docker exec`. Returns the exit code of the command; 126, as Docker does, if
// it did not start.
int run_exec(const Options& options, char** envp);

// Freezes cgroups, and thaws them again whatever happens to the daemon.
int run_freeze(const Options& options);

// Lifts limits of a cgroup once the daemon has stopped or died.
int run_guard(const Options& options);

// Kills the processes of a cgroup whenever the time in its lease file has passed, until that is empty.
int run_fence(const Options& options);

// Runs one probe of a health check through `crun exec` (or runc), and returns its exit code. The shim
// enforces the timeout, so a probe that hangs also ends if the daemon dies; the shim then ends by
// SIGALRM.
int run_probe(const Options& options, char** envp);

}  // namespace es::daemon::shim
