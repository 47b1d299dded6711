#pragma once
// The document of GET /edgeswarm/v1/usage.

#include "core/state/tables.h"
#include "core/wire/readings.h"
#include "services/shared/schema/usage.h"

namespace es::daemon::api {

// Pre: the tables have a cluster.
schema::SiteUsage site_usage(const state::Tables& tables, const wire::ReadingsByNode& readings);

}  // namespace es::daemon::api
