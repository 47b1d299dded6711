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

// Makes `spec` fit a cluster whose managers may not know DefaultEncryption. Returns a warning if the
// network loses its encryption by that, and otherwise an empty text.
std::string drop_default_encryption(uint32_t feature_level, NetworkSpec& spec);

}  // namespace es::daemon::api
