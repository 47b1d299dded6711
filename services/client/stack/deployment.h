#pragma once
// Asks the cluster for a release. The leader carries it out
// (docs/internals/design/releases.md#deploys).

#include <map>
#include <string>
#include <vector>

#include "services/client/compose/stack.h"
#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"
#include "services/client/stack/bind_sources.h"
#include "services/client/stack/merge_preview.h"
#include "services/shared/schema/stack.h"

namespace es::client {

// Returns the result of compose::plan_stack() and read_bind_sources(), and prints the project's warnings.
Result<ProjectStack> plan_with_warnings(const Console& console, compose::Project& project,
                                        const BindOptions& options = {});

// Returns this user's logins for the images of the stack, as in ReleaseRequest::logins.
Labels logins_for(const Console& console, const Stack& stack);

// Returns a new request ID, the user of this process, and the git commit of `directory`, if that is
// not empty and has one.
ReleaseOrigin origin_of(const std::string& directory);

// Posts a request that has an ID, and prints the response. Repeats it if its outcome is unknown.
// Errors: Reason::kInterrupted; those of the daemon.
Result<schema::ReleaseResponse> post_release(const Console& console, EngineClient& engine,
                                             const std::string& target, const Json& body);

struct Submission {
  std::string request_id;  // to watch
  std::vector<Merge> merges;
};

struct Deploy {
  schema::ReleaseRequest request;  // Its stacks still have their relative bind mounts.
  std::map<std::string, std::vector<BoundPath>> paths = {};  // by stack
  bool is_forced = false;                                    // See BindOptions.
};

// Has plan_deploy() decide for each stack, submits the stacks, and prints what changes. `endpoint` is
// where the images of large bind sources are loaded. Errors: those of plan_deploy() and post_release().
Result<Submission> submit_release(const Console& console, EngineClient& engine,
                                  const std::string& endpoint, Deploy deploy);

inline std::string stack_path(const std::string& stack) {
  return "/edgeswarm/v1/stacks/" + path_escape(stack);
}

}  // namespace es::client
