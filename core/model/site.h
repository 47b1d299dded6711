#pragma once
// SiteIdentity: the name by which bundles, alerts and reports call the cluster, and the keys to which
// bundles are sealed (docs/internals/design/bundles.md#sealing).

#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.h"
#include "core/base/result.h"

namespace es {

// A key pair on the curve P-256, in the encodings of RFC 9180 §7.1.
struct SiteKey {
  std::string public_key;
  std::string private_key;  // It is kept as RootCa::key is.

  static constexpr auto kFields = field_list(field(1, "PublicKey", &SiteKey::public_key),
                                             field(2, "PrivateKey", &SiteKey::private_key));
  bool operator==(const SiteKey&) const = default;
};

constexpr size_t kMaxSiteKeys = 4;

struct SiteIdentity {
  std::string name = {};  // empty: the site has no name
  // The last key is the current one. Each earlier one stays until a bundle for a later one has been
  // opened, because only that proves that the publisher has the later one.
  std::vector<SiteKey> keys = {};

  static constexpr auto kFields =
      field_list(field(1, "Name", &SiteIdentity::name), field(2, "Keys", &SiteIdentity::keys));
  bool operator==(const SiteIdentity&) const = default;
};

// A valid name is safe in the name of a file and in a URL. Errors: kInvalid.
Status check_site_name(std::string_view name);

}  // namespace es
