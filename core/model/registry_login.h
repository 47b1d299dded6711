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

  static constexpr auto kFields = field_list(
      field(1, "serveraddress", &RegistryLogin::registry),
      field(2, "username", &RegistryLogin::user), field(3, "password", &RegistryLogin::password),
      field(4, "identitytoken", &RegistryLogin::identity_token),
      field(5, "registrytoken", &RegistryLogin::registry_token));
  bool operator==(const RegistryLogin&) const = default;
};

}  // namespace es
