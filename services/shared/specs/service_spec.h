#pragma once
// The body of POST /services/create.

#include "core/base/result.h"
#include "core/model/service.h"
#include "services/shared/json/json_fwd.h"
#include "services/shared/json/path.h"

namespace es::specs {

// The default mode is replicated with one replica. Adds the names of unknown members to `unknown`.
// Errors: kInvalid, kUnsupported.
Result<ServiceSpec> read_service_spec(const json::Json& in, json::UnknownNames& unknown);

json::Json write_service_spec(const ServiceSpec& spec);

}  // namespace es::specs
