#pragma once
// What `init` and the `swarm` commands have in common.

#include <functional>
#include <string>

#include "services/client/cli/args/common_flags.h"
#include "services/client/engine/change.h"
#include "services/client/engine/unlock_key.h"

namespace es::client::cli {

// How many managers a cluster keeps that `init` or `node add` has created
// (docs/internals/design/operation.md#laptops).
constexpr const char* kManagersOfNewCluster = "3";

// Declares the flags for cluster settings. They fill `changes` with a partial Swarm specification.
void declare_cluster_settings(Syntax& syntax, Json& changes);

}  // namespace es::client::cli
