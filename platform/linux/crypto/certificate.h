#pragma once
// Certificate: an X.509 certificate in DER form, and the fields that a cluster uses. Parsing a
// certificate does not verify it; check it against a CA certificate.

#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/peer_identity.h"
#include "platform/linux/crypto/sha256.h"

struct mbedtls_x509_crt;

namespace es::crypto {

// The dates say when to renew a certificate, but never make it invalid
// (CONTRIBUTING.md#principles).
struct Validity {
  WallTime not_before;
  WallTime not_after;

  bool operator==(const Validity&) const = default;
};

constexpr std::string_view kCaCommonName = "edgeswarm-ca";

class Certificate {
 public:
  // Of the DER form. Bounds untrusted input; must exceed the 2 KiB that Ca allows for its own.
  static constexpr size_t kMaxBytes = 8 * 1024;

  // Errors: kInvalid.
  static Result<Certificate> parse_der(std::string_view der);
  // All certificates of a PEM text, in order. Skips other blocks. Errors: kInvalid, also if there
  // is no certificate, or more than 16.
  static Result<std::vector<Certificate>> parse_pem(std::string_view text);

  const std::string& der() const { return der_; }
  std::string to_pem() const;
  Digest digest() const { return sha256(der_); }  // join tokens contain the CA's
  Validity validity() const { return validity_; }
  bool is_ca() const { return is_ca_; }
  // As DER; valid as long as this object.
  std::string_view subject() const { return subject_; }
  std::string_view public_key() const { return public_key_; }

  // Errors: kUnauthorized, unless the subject is exactly CN=<node id>,
  // OU=<swarm-worker|swarm-manager>, O=<cluster id>.
  Result<PeerIdentity> identity() const;

  // True if `ca` signed this certificate. Ignores dates.
  bool is_signed_by(const Certificate& ca) const;

  bool operator==(const Certificate& other) const { return der_ == other.der_; }

 private:
  std::string der_;
  std::string subject_;
  std::string public_key_;
  Validity validity_;
  bool is_ca_ = false;
};

// Returns the identity in the subject of a certificate that mbedTLS has parsed; see
// Certificate::identity(). Errors: kUnauthorized.
Result<PeerIdentity> identity_of(const mbedtls_x509_crt& certificate);

}  // namespace es::crypto
