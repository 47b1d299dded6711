#pragma once
// What `init` and the `swarm` commands have in common.

#include <functional>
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

// Draws a new unlock key, prints it like print_unlock_key(), and only then calls `send`, which must
// pass it to the daemon as UnlockKey. So no key takes effect that was not shown, whenever a process
// ends. Errors: those of `send` and of the daemon, with advice on which key to keep.
Status set_new_unlock_key(const Console& console, EngineClient& engine, bool quiet,
                          const std::function<Status(const std::string& key)>& send);

}  // namespace es::cli
