#pragma once
// The name and the public key of a site.

#include <string>

#include "services/shared/schema/schema.h"

namespace es::schema {

// The response to GET /site, and to POST /site?name=NAME&rotate=1, which changes the name or the key.
struct SiteDocument {
  std::string name;        // empty: it has none
  std::string cluster_id;  // stands in for a missing name
  std::string public_key;  // an uncompressed point of P-256, in base64; empty: it has none yet

  static constexpr auto kFields = field_list(field(1, "Name", &SiteDocument::name),
                                             field(2, "ClusterID", &SiteDocument::cluster_id),
                                             field(3, "PublicKey", &SiteDocument::public_key));
};

}  // namespace es::schema
