#pragma once
// Creates or updates the objects of a stack in the cluster.

#include <string>
#include <vector>

#include "services/cli/compose/stack.h"
#include "services/cli/console.h"
#include "services/cli/client/engine.h"

namespace es::cli {

struct DeployOptions {
  bool prunes = false;  // removes the services that the stack no longer has
  bool sends_login = false;
  std::string resolve = "always";  // when to ask registries for digests; or "changed", "never"
};

// compose::plan_stack(), and prints the project's warnings.
Result<std::vector<compose::StackObject>> plan_with_warnings(const Console& console,
                                                             compose::Project& project);

// Says what it does, and does not wait for the tasks. Errors: kInvalid, those of the daemon.
Status deploy_stack(const Console& console, Engine& engine, const std::string& stack,
                    const std::vector<compose::StackObject>& objects, const DeployOptions& options);

}  // namespace es::cli
