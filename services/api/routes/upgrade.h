#pragma once
// The state of the cluster's last upgrade, which the overview shows, too.

#include "services/api/call.h"
#include "services/schema/upgrade.h"

namespace es::api {

// Returns the upgrade without its nodes. Pre: this node is a manager.
schema::UpgradeOverview upgrade_overview(const Backends& call);

}  // namespace es::api
