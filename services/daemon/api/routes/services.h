#pragma once
// What the routes of stacks share with those of services.

#include "services/daemon/api/call.h"
#include "services/shared/json/path.h"

namespace es::daemon::api {

// Returns what the client is told about an accepted specification. `previous`: null for a new service.
std::vector<std::string> warnings_of(const Call& call, const json::UnknownNames& unknown,
                                     const ServiceSpec* previous, const ServiceSpec& spec);

}  // namespace es::daemon::api
