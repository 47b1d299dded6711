#pragma once
// Handshake: the certificates of one TLS handshake, and the result of their verification.
//
// libcurl's own options for this would accept SHA-1 and RSA keys of 1024 bits, refuse every
// certificate while the clock is in 1970, and parse all CA certificates for each connection.

#include <mbedtls/ssl.h>

#include <cstdint>
#include <optional>
#include <string>

#include "platform/linux/crypto/mbedtls.h"
#include "platform/linux/http_client/certificate_files.h"
#include "platform/linux/http_client/request.h"

namespace es::http_client {

// The end of a message about a certificate that curl would take.
constexpr const char* kUnusableCertificates =
    "Mbed TLS cannot use Ed25519, P-521 or RSA-PSS keys, or critical name constraints; use RSA, "
    "P-256 or P-384";

class Handshake {
 public:
  explicit Handshake(Endpoint peer) : peer_(std::move(peer)) {}

  // Reads the certificates. `config` refers to this object until the handshake has ended; without
  // renegotiation, nothing uses it afterwards. Errors: kInvalid for an unusable client certificate;
  // kIo, kNotFound, kLimit.
  Status configure(mbedtls_ssl_config& config);
  // kUnauthorized if the peer's certificate was refused. One that is not valid yet is accepted,
  // because the clock of a board may be years behind.
  std::optional<Error> verification_error() const;

 private:
  Status use_client_certificate(const CertificateFiles& files, mbedtls_ssl_config& config);
  // Returns the trusted certificates that contain these bytes, in DER.
  std::vector<std::string> trusted_with(const mbedtls_x509_buf& bytes) const;
  static int find_issuers(void* self, const mbedtls_x509_crt* child,
                          mbedtls_x509_crt** issuers) noexcept;
  static int on_verified(void* self, mbedtls_x509_crt*, int depth, uint32_t* flags) noexcept;

  Endpoint peer_;
  std::string ca_bundle_;  // PEM
  crypto::X509 client_certificate_;
  crypto::Owned<mbedtls_pk_context, mbedtls_pk_init, mbedtls_pk_free> client_key_;
  uint32_t error_flags_ = 0;  // MBEDTLS_X509_BADCERT_*, of the whole chain
  std::string obstacle_;      // why no path to a trusted certificate was found, if one may exist
};

}  // namespace es::http_client
