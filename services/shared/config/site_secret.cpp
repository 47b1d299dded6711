#include "services/shared/config/site_secret.h"

#include "core/base/base64.h"
#include "core/base/text.h"
#include "platform/linux/crypto/ca.h"
#include "platform/linux/crypto/hpke.h"
#include "platform/linux/crypto/random.h"

namespace es::config {

namespace {

constexpr const char* kSiteSecretVersion = "ESWSITE-1";

}  // namespace

SiteKey generate_site_key() {
  const std::string key = crypto::hpke::generate_private_key();
  return {crypto::hpke::public_key_of(key).value(), key};
}

SiteSecret SiteSecret::generate(WallTime now) {
  const crypto::Ca ca = crypto::Ca::create(now);
  return {ca.certificate().der(), std::string(ca.key().to_pem().view()),
          crypto::random_bytes(identity::kSecretBytes),
          crypto::random_bytes(identity::kSecretBytes), generate_site_key()};
}

Result<SiteSecret> SiteSecret::parse(std::string_view text) {
  const Error damaged = invalid("is damaged; copy the file from `edgeswarm site create` again");
  const std::vector<std::string_view> words = split_nonempty(text, '.');
  if (words.size() != 6 || words[0] != kSiteSecretVersion) return damaged;
  const auto bytes = [&words](size_t i) { return from_base64(words[i]).value_or(""); };
  const auto public_key = crypto::hpke::public_key_of(bytes(5));
  if (!public_key.ok()) return damaged;
  SiteSecret secret{bytes(1), bytes(2), bytes(3), bytes(4), {*public_key, bytes(5)}};
  const auto certificate = crypto::Certificate::parse_der(secret.ca_certificate);
  const auto key = crypto::PrivateKey::parse(secret.ca_key);
  if (!certificate.ok() || !key.ok() || !crypto::belongs_to(*certificate, *key) ||
      secret.worker_secret.size() != identity::kSecretBytes ||
      secret.manager_secret.size() != identity::kSecretBytes)
    return damaged;
  return secret;
}

std::string SiteSecret::to_string() const {
  return joined_with({kSiteSecretVersion, base64(ca_certificate), base64(ca_key),
                      base64(worker_secret), base64(manager_secret), base64(site_key.private_key)},
                     ".");
}

identity::JoinToken SiteSecret::token(NodeRole role) const {
  return {role,
          std::string(crypto::view(crypto::sha256(ca_certificate))),
          role == NodeRole::kManager ? manager_secret : worker_secret,
          {}};
}

}  // namespace es::config
