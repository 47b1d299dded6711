#pragma once
// Trust: the CA certificates for one server, and the client certificate that this node presents to
// it.

#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/crypto/secret.h"

namespace es::tls_client {

struct Trust {
  std::string directory;
  std::string ca_bundle;           // PEM
  std::string client_certificate;  // PEM; empty: none
  crypto::Secret client_key;
  bool skip_verify = false;

  // Reads the system's bundle, and `directory` in Docker's layout: CA certificates in *.crt, and a
  // client certificate in NAME.cert and NAME.key. Both may be missing. Errors: kIo, kNotFound,
  // kLimit.
  static Result<Trust> load(const std::string& directory);

  // Returns the CA certificates, in DER, that contain this DER-encoded distinguished name. Parsing
  // the whole bundle would take more than half a megabyte for each connection.
  std::vector<std::string> find_ca_certificates(std::string_view name) const;
};

}  // namespace es::tls_client
