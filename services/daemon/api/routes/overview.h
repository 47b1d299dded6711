#pragma once
// The overview of the cluster, for its route and for the daemon's own use.

#include "services/daemon/api/backends.h"
#include "services/shared/schema/overview.h"

namespace es::daemon::api {

// It has no readings and no problems. `with_tasks` adds the tasks of each node, and all bound
// volumes. Pre: this node has tables.
schema::Overview cluster_overview(const Backends& backends, bool with_tasks);

// Pre: this node has tables.
std::vector<schema::AlertOverview> alert_overviews(const Backends& backends);

// Returns the upgrade without its nodes. Pre: this node is a manager.
schema::UpgradeOverview upgrade_overview(const Backends& call);
// Pre: this node is a manager.
schema::RebootOverview reboot_overview(const Backends& call);

// Returns nothing if there is no schedule.
std::optional<schema::BackupOverview> backup_overview(const state::Tables& tables, WallTime now);

// Fills in the channels of `out`, and the problems with their bundles.
void describe_channels(const state::Tables& tables, schema::Overview& out);

}  // namespace es::daemon::api
