#pragma once
// Describes the runs of a scheduled job. `service` is a document of the API.

#include <string>

#include "core/base/time.h"
#include "services/shared/json/json_fwd.h"

namespace es::client {

// Accepts a service, or its specification.
bool has_schedule(const json::Json& service);

// "3 hours ago", "never"; empty without a schedule.
std::string last_run_text(const json::Json& service, WallTime now);
// "in 21 hours", "overdue", "manual"; empty without a schedule.
std::string next_run_text(const json::Json& service, WallTime now);

// The lines for `service inspect --pretty`; empty without a schedule.
std::string schedule_lines(const json::Json& service, WallTime now);

}  // namespace es::client
