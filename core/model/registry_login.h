#pragma once
// RegistryLogin: a user's credentials for pulling private images. The API never returns them.

#include <string>

#include "core/base/fields.h"

namespace es {

struct RegistryLogin {
  std::string registry;  // "docker.io", "registry.lan:5000"; credentials go only there
  std::string user;
  std::string password;
  std::string identity_token;  // exchanged for a token with OAuth 2
  std::string registry_token;  // sent as it is

  bool empty() const { return user.empty() && identity_token.empty() && registry_token.empty(); }

  static constexpr auto fields() {
    using R = RegistryLogin;
    return field_list(field(1, "serveraddress", &R::registry), field(2, "username", &R::user),
                      field(3, "password", &R::password),
                      field(4, "identitytoken", &R::identity_token),
                      field(5, "registrytoken", &R::registry_token));
  }
  bool operator==(const RegistryLogin&) const = default;
};

}  // namespace es
