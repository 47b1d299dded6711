#pragma once
// Lookups in registries, and the logins that clients send for them.

#include <string>

#include "services/daemon/api/call.h"

namespace es::daemon::api {

// Reads the header X-Registry-Auth, which is meant for the registry of `image`. The result is empty
// if the header is. Errors: kInvalid, kLimit.
Result<RegistryLogin> login_of(const Call& call, const std::string& image);

// The same for `text`, the value of such a header.
Result<RegistryLogin> decode_login(std::string text, const std::string& image);

// Finds the digest and the platforms for a name: of a loaded image, or else in its registry. Errors:
// kUnsupported if this daemon uses no registries; kConflict, kTimeout, and those of the registry.
void look_up_image(const CallPtr& call, const std::string& image, RegistryLogin login,
                   Done<ports::RegistryEntry> done);
// The same, but only the registry counts.
void ask_registry(const CallPtr& call, ports::PullRequest request, Done<ports::RegistryEntry> done);

}  // namespace es::daemon::api
