#pragma once
// Answers the header WWW-Authenticate of a registry (RFC 9110 §11.6.1, and
// distribution.github.io/distribution/spec/auth).

#include <map>
#include <string>

#include "core/model/registry_login.h"
#include "services/registry/web_client.h"

namespace es::registry {

struct Challenge {
  std::string scheme;                             // in lower case
  std::map<std::string, std::string> parameters;  // names in lower case

  // Stops where it does not understand the header.
  static Challenge parse(std::string_view header);
};

// Returns the value for the header Authorization. `scope`: "repository:library/busybox:pull", or
// empty. Errors: kUnauthorized, kInvalid; those of the client.
Result<std::string> answer_challenge(WebClient& client, const Url& registry, Challenge challenge,
                                     const RegistryLogin& login, const std::string& scope);

// Describes an answer that is not 2xx. kUnavailable: it is worth another attempt.
Error refusal_in(const http::Response& answer);

}  // namespace es::registry
