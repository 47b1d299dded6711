#pragma once
// Trust: the certificate authorities for one server, and the certificate that this node shows to
// it.

#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/crypto/secret.h"

namespace es::tls_client {

struct Trust {
  std::string directory;
  std::string authorities;      // PEM
  std::string own_certificate;  // PEM; empty: none
  crypto::Secret own_key;
  bool accepts_any = false;

  // Reads the system's bundle, and `directory` in Docker's layout: authorities in *.crt, and a
  // client's certificate in NAME.cert and NAME.key. Both may be missing. Errors: kIo, kNotFound,
  // kLimit.
  static Result<Trust> load(const std::string& directory);

  // Returns the authorities, in DER, that contain this encoded name. To parse all of a bundle would
  // take more than half a megabyte for each connection.
  std::vector<std::string> authorities_with(std::string_view name) const;
};

}  // namespace es::tls_client
