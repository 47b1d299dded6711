#pragma once
// Fetches the overview (services/shared/schema/overview.h) with its readings from the daemon.

#include "services/client/engine/engine_client.h"
#include "services/shared/schema/overview.h"

namespace es::client {

// Returns the overview with its problems, and with nodes, services and volumes sorted by name. If the
// daemon cannot show the cluster, the overview has only that node and its tasks. `with_tasks` lists
// the tasks of each node, with their readings. Errors: those of EngineClient::get() if the daemon
// does not answer at all.
Result<schema::Overview> fetch_overview(EngineClient& engine, bool with_tasks);

// Replaces the readings of all nodes. A node that has not answered within `timeout_ms` then has
// none; 0 means the daemon's limit. Errors: those of EngineClient::get().
Status fetch_readings(EngineClient& engine, schema::Overview& overview, bool with_tasks,
                      int64_t timeout_ms = 0);

}  // namespace es::client
