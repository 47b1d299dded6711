#pragma once
// NodeIdentity: a node's certificate and key, and the authorities that it trusts. All of it is in
// one file, so that certificate and key always match, even after a power cut.

#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/model/peer_identity.h"
#include "platform/linux/crypto/aead.h"
#include "platform/linux/crypto/certificate.h"
#include "platform/linux/crypto/private_key.h"

namespace es::crypto {

class NodeIdentity {
 public:
  // `authorities`: one to four. The first one signs today; the others are from before or after a
  // rotation. Errors: kInvalid, unless key, certificate and one of the authorities belong together.
  // Ignores dates.
  static Result<NodeIdentity> make(Certificate certificate, PrivateKey key,
                                   std::vector<Certificate> authorities);
  // The same with certificates in DER.
  static Result<NodeIdentity> parse(const std::string& certificate, PrivateKey key,
                                    const std::vector<std::string>& authorities);

  // True if the file exists, even if it is damaged.
  static bool exists(const std::string& directory);
  // Reads `DIRECTORY/node.pem`. `seal`: needed if the file is encrypted. Errors: kNotFound, kIo,
  // kInvalid.
  static Result<NodeIdentity> load(const std::string& directory, const Aead* seal = nullptr);
  // Atomic, mode 0600, and encrypted if there is a `seal`. Errors: kIo.
  Status save(const std::string& directory, const Aead* seal = nullptr) const;
  // Succeeds if there is no file. Errors: kIo.
  static Status erase(const std::string& directory);

  NodeIdentity copy() const { return {self_, certificate_, key_.copy(), authorities_}; }

  const PeerIdentity& self() const { return self_; }
  const Certificate& certificate() const { return certificate_; }
  const PrivateKey& key() const { return key_; }
  const std::vector<Certificate>& authorities() const { return authorities_; }
  std::vector<std::string> authorities_in_der() const;
  // The authority that signed the certificate. Both are sent together, so that a joining node can
  // find the authority by its digest.
  const Certificate& issuer() const;

 private:
  NodeIdentity(PeerIdentity self, Certificate certificate, PrivateKey key,
               std::vector<Certificate> authorities)
      : self_(self),
        certificate_(std::move(certificate)),
        key_(std::move(key)),
        authorities_(std::move(authorities)) {}

  PeerIdentity self_;
  Certificate certificate_;
  PrivateKey key_;
  std::vector<Certificate> authorities_;
};

}  // namespace es::crypto
