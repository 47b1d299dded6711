#pragma once
// Creates or updates the objects of a stack in the cluster.

#include <string>
#include <vector>

#include "services/cli/client/engine_client.h"
#include "services/cli/compose/stack.h"
#include "services/cli/console.h"

namespace es::cli {

struct DeployOptions {
  bool prunes = false;  // removes the services that the stack no longer has
  bool with_registry_auth = false;
  std::string resolve = "always";  // when to ask registries for digests; or "changed", "never"
  bool is_dry_run = false;         // only prints what would change
};

// Returns the result of compose::plan_stack() and add_bind_sources(), and prints the project's warnings.
Result<std::vector<compose::StackObject>> plan_with_warnings(const Console& console,
                                                             compose::Project& project);

// Creates or updates `objects` in order, and prints each step. Does not wait for the tasks. Errors:
// kInvalid (a missing external object), those of check_definitions() and of the daemon.
Status deploy_stack(const Console& console, EngineClient& engine, const std::string& stack,
                    const std::vector<compose::StackObject>& objects, const DeployOptions& options);

}  // namespace es::cli
