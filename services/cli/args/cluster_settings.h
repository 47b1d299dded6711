#pragma once
// What `init` and the `swarm` commands have in common.

#include <string>

#include "services/cli/client/change.h"

namespace es::cli {

// Declares the flags for cluster settings. They fill `changes` with a partial Swarm specification.
void declare_cluster_settings(Syntax& syntax, Json& changes);

// Updates the cluster's specification. `edit` may be empty. `rotation` is a query parameter to set
// to true, such as "rotateWorkerToken", or empty. Errors: those of update_object().
Status update_cluster(EngineClient& engine, const EditObject& edit, const std::string& rotation);

// Prints the unlock key, with instructions unless `quiet` is set. Errors: kPrecondition without
// autolock; those of the daemon.
Status print_unlock_key(const Console& console, EngineClient& engine, bool quiet);

}  // namespace es::cli
