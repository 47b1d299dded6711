#pragma once
// Registry credentials, where Docker's client has them: in $DOCKER_CONFIG/config.json, by default
// ~/.docker/config.json, or in the credential helper that this file names.

#include <string>

#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"

namespace es::client {

// Stores the credentials for `registry`, and warns if they are not encrypted. Errors: kInvalid, kIo;
// those of CredentialHelper.
Status store_credentials(const Console& console, const std::string& registry,
                         const std::string& user, const std::string& password);
// Removes them from the file and from the helper. The errors are the same.
Status remove_credentials(const std::string& registry);

// Returns the X-Registry-Auth header for the registry of `image`; empty without credentials. A
// helper that fails causes only a warning, because the image may be public.
std::string registry_auth_for(const Console& console, const std::string& image);

// How `service create` and `service update` resolve the image.
struct ImageOptions {
  bool with_registry_auth = false;
  bool no_resolve = false;

  // Pins the image in `spec` to its digest in the registry, so that all tasks run the same one, and
  // adds its platforms. Returns false if it was not resolved. With --with-registry-auth, `engine`
  // sends the credentials from now on.
  bool apply(const Console& console, EngineClient& engine, Json& spec) const;
};

}  // namespace es::client
