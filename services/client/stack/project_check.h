#pragma once
// Guards a stack against the files of another project, as when a line from the shell's history runs
// in the wrong directory. That would start one project's database on the other's volume.

#include <vector>

#include "services/client/compose/stack.h"
#include "services/client/engine/engine_client.h"

namespace es::client {

// Call this before images are built, because those get their names from the stack. `services` are
// those of `project`. Errors: kPrecondition, which says how to insist, if the stack was last deployed
// from files with another key `name`, or if it has its name only from the directory and no service in
// common with the files; those of the daemon.
Status check_same_project(EngineClient& engine, const compose::Project& project,
                          const std::vector<StackService>& services);

}  // namespace es::client
