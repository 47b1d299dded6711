#pragma once
// PrivateKey: an ECDSA key on the curve P-256, the only type of key in a cluster.

#include <memory>
#include <string>
#include <string_view>

#include "core/base/result.h"
#include "platform/linux/crypto/secret.h"

struct mbedtls_pk_context;

namespace es::crypto {

class PrivateKey {
 public:
  static PrivateKey generate();
  // PEM (the first key in the text) or DER, SEC1 or PKCS8, not encrypted. Errors: kInvalid, also
  // for other curves and types of keys.
  static Result<PrivateKey> parse(std::string_view bytes);

  ~PrivateKey();
  PrivateKey(PrivateKey&&) noexcept;
  PrivateKey& operator=(PrivateKey&&) noexcept;

  Secret to_pem() const;  // SEC1, "-----BEGIN EC PRIVATE KEY-----"
  PrivateKey copy() const;

  // Returns a certificate signing request (PKCS#10, RFC 2986; DER), which proves possession of this
  // key. It does not name the node: the CA decides what the certificate says.
  std::string make_csr() const;

  std::string public_key() const;  // SubjectPublicKeyInfo, DER
  // ECDSA with SHA-256, DER; as from `openssl dgst -sha256 -sign`.
  std::string sign(std::string_view message) const;

  // For this directory and TLS sessions. Valid as long as this object.
  mbedtls_pk_context* native() const;

 private:
  struct State;
  explicit PrivateKey(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

// The counterpart of PrivateKey::sign(). False also if `public_key` is not a key on P-256.
bool verify_signature(std::string_view public_key, std::string_view message,
                      std::string_view signature);

}  // namespace es::crypto
