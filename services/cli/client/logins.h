#pragma once
// Logins for registries, in the file of Docker's client: $DOCKER_CONFIG/config.json, or
// ~/.docker/config.json.

#include <string>

#include "services/cli/client/engine.h"
#include "services/cli/args/syntax.h"

namespace es::cli {

// An empty user removes the login. Returns the path of the file. Errors: kInvalid, kIo.
Result<std::string> store_login(const std::string& registry, const std::string& user,
                                const std::string& password);
// For the header X-Registry-Auth; empty if there is none.
std::string login_for(const std::string& image);

// What `service create`, `service update` and `stack deploy` do about the image.
struct ImageOptions {
  bool sends_login = false;
  bool keeps_name = false;

  void declare(Syntax& syntax);
  // Pins the digest that the image has in its registry, so that all tasks run the same one, and
  // adds its platforms. Returns false if it could not. Afterwards, `engine` sends the login if the
  // user wants that.
  bool apply(const Console& console, Engine& engine, Json& spec) const;
};

}  // namespace es::cli
