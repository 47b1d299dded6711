#pragma once
// Versions: what a cluster may do while its managers run different versions of edgeswarm
// (core/model/feature_level.h).

#include <cstdint>
#include <optional>

#include "core/base/result.h"
#include "core/orchestrator/commands/command.h"
#include "core/state/draft.h"
#include "core/state/tables.h"

namespace es::node {

constexpr const char* kOutdated =
    "this manager runs an older version of edgeswarm than the cluster; it is out of service until "
    "you update edgeswarm on this node";
constexpr const char* kTooOldToJoin =
    "this node runs an older version of edgeswarm than the cluster; update it, then join again";

// Returns why a command must wait until a node is updated; nothing if it need not wait.
// `own_level`: of the manager that received the command.
std::optional<Error> version_error(const state::Tables& tables, uint32_t own_level,
                                   const orchestrator::Command& command);

// Raises the cluster's feature level to the lowest level of its managers, unless an upgrade is
// incomplete. It never decreases.
void raise_feature_level(state::Draft& draft, uint32_t own_level);

}  // namespace es::node
