#pragma once
// A program that keeps registry logins for Docker's client, such as docker-credential-osxkeychain.
// The protocol is that of https://github.com/docker/docker-credential-helpers.

#include <string>

#include "core/base/result.h"
#include "core/model/registry_login.h"

namespace es::client {

// Errors of all functions: those of os::ask_program(); kPrecondition if the program fails, as it does
// with a locked store. Each message names the program.
struct CredentialHelper {
  std::string program;  // is searched in $PATH
  std::string server;   // Docker's key for the registry

  // Returns an empty login if the helper has none.
  Result<RegistryLogin> get() const;
  Status store(const std::string& user, const std::string& password) const;
  // Also succeeds if the helper has no login.
  Status erase() const;
};

}  // namespace es::client
