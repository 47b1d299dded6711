#pragma once
// SiteSecret: what the first board of a site creates its cluster from, so that the tokens on the
// other cards are valid. It is the value of site-secret in edgeswarm.conf:
//
//     ESWSITE-1.<CA certificate>.<CA key>.<worker secret>.<manager secret>.<site key>
//
// Each of these values is in base64.

#include <string>
#include <string_view>

#include "core/base/result.h"
#include "core/base/time.h"
#include "core/identity/join_token.h"
#include "core/model/site.h"

namespace es::config {

SiteKey generate_site_key();

struct SiteSecret {
  std::string ca_certificate;  // DER
  std::string ca_key;          // PEM
  std::string worker_secret;   // these two have identity::kSecretBytes
  std::string manager_secret;
  SiteKey site_key;

  static SiteSecret generate(WallTime now);
  // Errors: kInvalid, also if the key is not that of the certificate.
  static Result<SiteSecret> parse(std::string_view text);
  std::string to_string() const;

  // The token has no addresses, so its board searches the LAN.
  identity::JoinToken token(NodeRole role) const;
};

}  // namespace es::config
