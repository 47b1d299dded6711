#include "platform/linux/crypto/node_identity.h"

#include <algorithm>

#include "core/base/assert.h"
#include "platform/linux/crypto/ca.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"

namespace es::crypto {

namespace {

// A rotation needs at least two, the old CA and the new one.
constexpr size_t kMaxCaCertificates = 4;
// Must hold the key and five certificates of Certificate::kMaxBytes in PEM.
constexpr size_t kMaxFileBytes = 64 * 1024;
constexpr std::string_view kSealedLine = "edgeswarm: sealed\n";

std::string path_in(const std::string& directory) { return directory + "/node.pem"; }

}  // namespace

Result<NodeIdentity> NodeIdentity::make(Certificate certificate, PrivateKey key,
                                        std::vector<Certificate> ca_certificates) {
  if (ca_certificates.empty() || ca_certificates.size() > kMaxCaCertificates)
    return invalid("a node trusts one to four CAs");
  for (const Certificate& ca : ca_certificates) {
    if (!ca.is_ca()) return invalid("a certificate in the trust bundle is not a CA certificate");
  }
  if (!belongs_to(certificate, key))
    return invalid("the node's key does not belong to its certificate");
  const auto signs = [&](const Certificate& ca) { return certificate.is_signed_by(ca); };
  const auto issuer =
      static_cast<size_t>(std::ranges::find_if(ca_certificates, signs) - ca_certificates.begin());
  if (issuer == ca_certificates.size())
    return invalid("the node's certificate is not signed by a trusted CA");
  ES_TRY(const PeerIdentity self, certificate.identity());
  return NodeIdentity(self, std::move(certificate), std::move(key), std::move(ca_certificates),
                      issuer);
}

Result<NodeIdentity> NodeIdentity::parse(const std::string& certificate, PrivateKey key,
                                         const std::vector<std::string>& ca_certificates) {
  ES_TRY(Certificate own, Certificate::parse_der(certificate));
  std::vector<Certificate> trusted;
  for (const std::string& der : ca_certificates) {
    ES_TRY(Certificate one, Certificate::parse_der(der));
    trusted.push_back(std::move(one));
  }
  return make(std::move(own), std::move(key), std::move(trusted));
}

std::vector<std::string> NodeIdentity::ca_certificates_der() const {
  std::vector<std::string> all;
  for (const Certificate& one : ca_certificates_) all.push_back(one.der());
  return all;
}

bool NodeIdentity::exists(const std::string& directory) { return os::exists(path_in(directory)); }

Result<NodeIdentity> NodeIdentity::load(const std::string& directory, const Aead* seal) {
  ES_TRY(Secret text, read_secret(path_in(directory), kMaxFileBytes));
  if (seal != nullptr && text.view().starts_with(kSealedLine)) {
    ES_TRY(std::string plain, seal->open(text.view().substr(kSealedLine.size()), kSealedLine));
    text = Secret(plain);
    wipe_memory(plain.data(), plain.size());
  }
  ES_TRY(std::vector<Certificate> chain, Certificate::parse_pem(text.view()));
  ES_TRY(PrivateKey key, PrivateKey::parse(text.view()));
  Certificate own = std::move(chain.front());
  chain.erase(chain.begin());
  return make(std::move(own), std::move(key), std::move(chain));
}

Status NodeIdentity::save(const std::string& directory, const Aead* seal) const {
  std::string certificates = certificate_.to_pem();
  for (const Certificate& ca : ca_certificates_) certificates += ca.to_pem();
  const Secret key = key_.to_pem();
  Secret text(certificates.size() + key.size());
  std::copy(certificates.begin(), certificates.end(), text.data());
  std::copy_n(key.view().begin(), key.size(), text.data() + certificates.size());
  if (seal != nullptr)
    text = Secret(std::string(kSealedLine) + seal->seal(text.view(), kSealedLine));
  return os::write_file_atomically(path_in(directory), text.view(), 0600);
}

Status NodeIdentity::erase(const std::string& directory) {
  return os::remove_file(path_in(directory));
}

}  // namespace es::crypto
