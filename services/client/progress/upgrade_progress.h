#pragma once
// Follows the roll-out of a new program, with a line for each step of a node.

#include <string>

#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/schema/upgrade.h"

namespace es::client {

constexpr const char* kUpgradePath = "/edgeswarm/v1/upgrade";

// Errors: those of EngineClient::get().
Result<schema::UpgradeOverview> fetch_upgrade(EngineClient& engine);

// Returns when the roll-out `id` has reached all nodes that are not down. Outlasts the restart of
// the manager behind `engine`. Errors: kPrecondition, with the reason, if the roll-out has stopped,
// waits for a node that is down, or was replaced; those of the daemon after some minutes.
Status follow_upgrade(const Console& console, EngineClient& engine, const std::string& id);

}  // namespace es::client
