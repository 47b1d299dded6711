#pragma once
// The logins that clients send for registries.

#include <string>

#include "services/api/call.h"

namespace es::api {

// Reads the header X-Registry-Auth, which is meant for the registry of `image`. The result is empty
// if the header is. Errors: kInvalid, kLimit.
Result<RegistryLogin> login_of(const Call& call, const std::string& image);

}  // namespace es::api
