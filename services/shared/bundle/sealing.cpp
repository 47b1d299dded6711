#include "services/shared/bundle/sealing.h"

#include "core/base/base64.h"
#include "core/base/text.h"
#include "core/model/site.h"
#include "platform/linux/crypto/hpke.h"

namespace es::bundle {

constexpr const char* kRecipientMark = "edgeswarm-site";

Result<Recipient> Recipient::parse(std::string_view text) {
  const std::vector<std::string_view> words = split_nonempty(trimmed(text), ' ');
  if (words.size() != 3 || words[0] != kRecipientMark)
    return invalid("is not the public key of a site; `edgeswarm site key` prints that");
  Recipient site{std::string(words[1]), from_base64(words[2]).value_or("")};
  if (!check_site_name(site.name).ok() || !crypto::hpke::is_public_key(site.public_key))
    return invalid("is damaged; `edgeswarm site key` prints it again");
  return site;
}

std::string Recipient::to_string() const {
  return joined_with({kRecipientMark, name, base64(public_key)}, " ");
}

bool is_sealed(const Manifest& manifest, const Part& part) {
  return !manifest.site_key.empty() && part.is_text();
}

// The signer comes first, because a forger can choose all the other values.
std::string seal_info(const Manifest& manifest, const std::string& signer, const Part& part) {
  return joined_with(
      {"edgeswarm bundle", signer, manifest.site, manifest.name, std::to_string(manifest.sequence),
       std::string(to_string(part.kind)), part.name},
      " ");
}

}  // namespace es::bundle
