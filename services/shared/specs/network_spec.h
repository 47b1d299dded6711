#pragma once
// The body of POST /networks/create.

#include "core/base/result.h"
#include "core/model/network.h"
#include "services/shared/json/json_fwd.h"
#include "services/shared/json/path.h"

namespace es::specs {

// Ignores unknown members, and adds their names to `unknown`. Errors: kInvalid, kUnsupported.
Result<NetworkSpec> read_network_spec(const json::Json& in, json::UnknownNames& unknown);

json::Json write_network_spec(const NetworkSpec& spec);

// Returns the options of the driver that lead to `spec`.
Labels network_options(const NetworkSpec& spec);

}  // namespace es::specs
