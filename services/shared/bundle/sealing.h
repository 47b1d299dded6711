#pragma once
// What the publisher and the site must agree on to seal and open the parts of a bundle
// (docs/internals/formats/bundle.md).

#include <string>
#include <string_view>

#include "services/shared/bundle/manifest.h"

namespace es::bundle {

// The site for which a bundle is made. Its text is the content of SITE.pub.
struct Recipient {
  std::string name = {};        // empty: any site
  std::string public_key = {};  // for HPKE; empty: nothing is sealed

  // Ignores white space around the line. Errors: kInvalid; the caller puts the file's name first.
  static Result<Recipient> parse(std::string_view text);
  // Returns "edgeswarm-site NAME KEY", without a line feed.
  std::string to_string() const;
};

bool is_sealed(const Manifest& manifest, const Part& part);

// Returns HPKE's `info` for a part. It names the site, the signer, the bundle and the part, so that
// the part opens in no other place. `signer` is as in Header.
std::string seal_info(const Manifest& manifest, const std::string& signer, const Part& part);

}  // namespace es::bundle
