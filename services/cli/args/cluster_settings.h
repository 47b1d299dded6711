#pragma once
// What `init` and the `swarm` commands have in common.

#include <string>

#include "services/cli/client/change.h"

namespace es::cli {

// The flags write to `changes`, as to the cluster's specification.
void declare_cluster_settings(Syntax& syntax, Json& changes);

// `edit` may be empty. `rotation`: the name of a query parameter to set, or empty. Errors: those of
// change_object().
Status change_cluster(Engine& engine, const EditObject& edit, const std::string& rotation);

// Errors: kPrecondition without autolock; those of the daemon.
Status print_unlock_key(const Console& console, Engine& engine, bool quiet);

}  // namespace es::cli
