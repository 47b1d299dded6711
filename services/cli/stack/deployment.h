#pragma once
// Creates or updates the objects of a stack in the cluster.

#include <string>
#include <vector>

#include "services/cli/client/engine_client.h"
#include "services/cli/compose/stack.h"
#include "services/cli/console.h"
#include "services/cli/progress/wait.h"

namespace es::cli {

struct DeployOptions {
  bool prunes = false;  // removes the services that the stack no longer has
  bool with_registry_auth = false;
  std::string resolve = "always";  // when to ask registries for digests; or "changed", "never"
  bool is_dry_run = false;         // only prints what would change
  std::string endpoint = {};       // at which the images of large bind sources are loaded
};

// Returns the result of compose::plan_stack() and add_bind_sources(), and prints the project's warnings.
Result<std::vector<compose::StackObject>> plan_with_warnings(const Console& console,
                                                             compose::Project& project,
                                                             bool replaces_files = false);

// Creates or updates `objects` in order, prints each step, and records a release. Does not wait for
// the tasks. Errors: kInvalid (a missing external object), those of check_definitions(),
// resolve_binds() and the daemon.
Result<std::vector<StackService>> deploy_stack(const Console& console, EngineClient& engine,
                                               const std::string& stack,
                                               const std::vector<compose::StackObject>& objects,
                                               const DeployOptions& options);

// The same for `specs`, the services of the release with this number. If `prunes` is set, it removes
// all others.
Result<std::vector<StackService>> restore_release(const Console& console, EngineClient& engine,
                                                  const std::string& stack, uint64_t number,
                                                  const Json& specs, bool prunes = true);

inline std::string releases_path(const std::string& stack) {
  return "/edgeswarm/v1/stacks/" + path_escape(stack) + "/releases";
}

}  // namespace es::cli
