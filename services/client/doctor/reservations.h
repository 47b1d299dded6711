#pragma once
// Compares what services have used with what they reserve.

#include "services/client/doctor/report.h"
#include "services/shared/schema/usage.h"

namespace es::client {

// Adds a note, with the line to paste, for each service whose reservation does not suit its peak.
void check_reservations(Report& report, const schema::SiteUsage& usage);

}  // namespace es::client
