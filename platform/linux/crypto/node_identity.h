#pragma once
// NodeIdentity: a node's certificate and key, and the CA certificates that it trusts. All of it is
// in one file, so that certificate and key always match, even after a power cut.

#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/model/peer_identity.h"
#include "platform/linux/crypto/aead.h"
#include "platform/linux/crypto/certificate.h"
#include "platform/linux/crypto/private_key.h"

namespace es::crypto {

class NodeIdentity {
 public:
  // `ca_certificates`: one to four. The first is the current CA; the others are from before or
  // after a rotation. Errors: kInvalid, unless the key belongs to the certificate and one of the
  // CAs has signed it; kUnauthorized if the subject names no node. Ignores dates.
  static Result<NodeIdentity> make(Certificate certificate, PrivateKey key,
                                   std::vector<Certificate> ca_certificates);
  // Parses certificates in DER, and passes them to make(). Errors: kInvalid, kUnauthorized.
  static Result<NodeIdentity> parse(const std::string& certificate, PrivateKey key,
                                    const std::vector<std::string>& ca_certificates);

  // True if the file exists, even if it is damaged.
  static bool exists(const std::string& directory);
  // Reads `DIRECTORY/node.pem`. `seal`: needed if the file is encrypted. Errors: kNotFound, kIo,
  // kInvalid, kLimit, kCorrupt (wrong `seal`).
  static Result<NodeIdentity> load(const std::string& directory, const Aead* seal = nullptr);
  // Atomic, mode 0600, and encrypted if there is a `seal`. Errors: kIo.
  Status save(const std::string& directory, const Aead* seal = nullptr) const;
  // Succeeds if there is no file. Errors: kIo.
  static Status erase(const std::string& directory);

  NodeIdentity copy() const {
    return {self_, certificate_, key_.copy(), ca_certificates_, issuer_};
  }

  const PeerIdentity& self() const { return self_; }
  const Certificate& certificate() const { return certificate_; }
  const PrivateKey& key() const { return key_; }
  const std::vector<Certificate>& ca_certificates() const { return ca_certificates_; }
  std::vector<std::string> ca_certificates_der() const;
  // The certificate of the CA that signed the node's certificate. TLS sends both, so that a joiner
  // can recognize the CA by its digest.
  const Certificate& issuer() const { return ca_certificates_[issuer_]; }

 private:
  NodeIdentity(PeerIdentity self, Certificate certificate, PrivateKey key,
               std::vector<Certificate> ca_certificates, size_t issuer)
      : self_(self),
        certificate_(std::move(certificate)),
        key_(std::move(key)),
        ca_certificates_(std::move(ca_certificates)),
        issuer_(issuer) {}

  PeerIdentity self_;
  Certificate certificate_;
  PrivateKey key_;
  std::vector<Certificate> ca_certificates_;
  size_t issuer_;  // an index; finding it takes the check of a signature
};

}  // namespace es::crypto
