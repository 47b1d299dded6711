#pragma once
// TLS 1.2 and 1.3 to a server outside the cluster.

#include <cstdint>
#include <memory>
#include <string>

#include "platform/linux/tls_client/connection.h"
#include "platform/linux/tls_client/trust.h"

namespace es::tls_client {

// mbedTLS 3.6.6 offers RSA-PSS for TLS 1.3, but refuses it from a server that selects TLS 1.2. Such
// a server needs a second connection that offers only TLS 1.2.
enum class TlsVersions : uint8_t { kBoth, kTls12Only };

// Performs the handshake over `plain`. Accepts a certificate that is not valid yet, because the
// clock of a board may be years behind. Errors: kUnauthorized for an untrusted certificate;
// kUnsupported if the caller should retry with kTls12Only; kInvalid for an unusable client
// certificate; kCorrupt if the handshake fails otherwise; those of `plain`.
Result<std::unique_ptr<Connection>> start_tls(std::unique_ptr<Connection> plain,
                                              const std::string& host, const Trust& trust,
                                              TlsVersions versions);

}  // namespace es::tls_client
