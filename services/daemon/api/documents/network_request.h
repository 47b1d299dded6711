#pragma once
// The body of POST /networks/create.

#include "core/base/result.h"
#include "core/model/network.h"
#include "services/shared/json/json_fwd.h"
#include "services/shared/json/path.h"

namespace es::daemon::api {

// Docker's names for options of overlay networks.
constexpr const char* kMtuOption = "com.docker.network.driver.mtu";
constexpr const char* kEncryptedOption = "encrypted";

// Ignores unknown members, and adds their names to `unknown`. Errors: kInvalid, kUnsupported.
Result<NetworkSpec> read_network_spec(const json::Json& in, json::UnknownNames& unknown);

}  // namespace es::daemon::api
