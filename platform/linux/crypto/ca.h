#pragma once
// Ca: the cluster's certificate authority (CA). It decides what a certificate says about a node; a
// certificate signing request (CSR) only proves that the node has the key.

#include <string_view>

#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/peer_identity.h"
#include "platform/linux/crypto/certificate.h"
#include "platform/linux/crypto/private_key.h"

namespace es::crypto {

class Ca {
 public:
  // Self-signed, CN=edgeswarm-ca, valid for 20 years from one hour before `now`. Works with a clock
  // that starts in 1970, because no node checks the dates of a CA certificate.
  static Ca create(WallTime now);

  // Errors: kInvalid, if the certificate is not a CA certificate or does not belong to the key.
  static Result<Ca> load(Certificate certificate, PrivateKey key);

  const Certificate& certificate() const { return certificate_; }
  const PrivateKey& key() const { return key_; }

  // Issues a certificate for the node that sent `csr_der`. Ignores the subject of the CSR. Errors:
  // kInvalid, if this is not a CSR of at most 4 KiB that is signed with its own P-256 key, or if
  // `validity` is empty.
  Result<Certificate> sign(std::string_view csr_der, const PeerIdentity& identity,
                           Validity validity) const;

 private:
  Ca(Certificate certificate, PrivateKey key)
      : certificate_(std::move(certificate)), key_(std::move(key)) {}

  Certificate certificate_;
  PrivateKey key_;
};

// True if the certificate belongs to this key.
bool belongs_to(const Certificate& certificate, const PrivateKey& key);

// Returns a text by which clients recognise the managers of a cluster, which alone have the CA's key.
// It does not reveal that key.
std::string manager_proof(const std::string& ca_key_pem);

}  // namespace es::crypto
