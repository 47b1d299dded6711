#pragma once
// What the routes of stacks share with those of services.

#include "services/daemon/api/call.h"
#include "services/shared/json/path.h"

namespace es::daemon::api {

// Reads the specification in a request, and completes it as the cluster would store it. `existing`:
// null for a new service. Adds the names of unknown members to `unknown`. Errors: kInvalid,
// kUnsupported, kNotFound.
Result<ServiceSpec> read_requested_spec(const Call& call, const state::Draft& draft,
                                        const Json& body, const Service* existing,
                                        json::UnknownNames& unknown);

// Returns what the client is told about an accepted specification. `previous`: null for a new service.
std::vector<std::string> warnings_of(const Call& call, const json::UnknownNames& unknown,
                                     const ServiceSpec* previous, const ServiceSpec& spec);

}  // namespace es::daemon::api
