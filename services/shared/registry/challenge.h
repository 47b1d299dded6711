#pragma once
// Handles a registry's WWW-Authenticate header (RFC 9110 §11.6.1, and
// distribution.github.io/distribution/spec/auth).

#include <map>
#include <string>

#include "core/model/registry_login.h"
#include "services/shared/registry/web_client.h"

namespace es::registry {

struct Challenge {
  std::string scheme;                             // in lower case
  std::map<std::string, std::string> parameters;  // names in lower case

  // Never fails: a malformed header gives incomplete parameters.
  static Challenge parse(std::string_view header);
};

struct Authorization {
  std::string value;            // for the header
  Instant expires_at = kNever;  // by os::steady_now(), and a little early
};

// `scope`: "repository:library/busybox:pull", or
// empty. Errors: kUnauthorized, kInvalid; those of the client.
Result<Authorization> authorization_for(WebClient& client, const Url& registry, Challenge challenge,
                                        const RegistryLogin& login, const std::string& scope);

// Converts a response that is not 2xx to an error: kUnauthorized (401, 403), kNotFound (404),
// kUnavailable (408, 429, 5xx: worth a retry), or else kInvalid.
Error error_from_response(int status, std::string_view response_body);

}  // namespace es::registry
