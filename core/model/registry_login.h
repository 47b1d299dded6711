#pragma once
// RegistryLogin: what a user has given to pull private images. The API never returns it.

#include <string>

#include "core/base/fields.h"

namespace es {

struct RegistryLogin {
  std::string registry;  // "docker.io", "registry.lan:5000"; no other one gets to see the rest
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
