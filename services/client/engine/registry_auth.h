#pragma once
// Registry credentials, in the file of Docker's client: $DOCKER_CONFIG/config.json, or
// ~/.docker/config.json.

#include <string>

#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"

namespace es::client {

// Stores the credentials for `registry`, or removes them if `user` is empty. Returns the path of
// the file. Errors: kInvalid, kIo.
Result<std::string> store_credentials(const std::string& registry, const std::string& user,
                                      const std::string& password);
// Returns the X-Registry-Auth header for the registry of `image`; empty without credentials.
std::string registry_auth_for(const std::string& image);

// The same for --with-registry-auth. Warns if only a credential helper may have the login.
std::string login_to_send(const Console& console, const std::string& image);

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
