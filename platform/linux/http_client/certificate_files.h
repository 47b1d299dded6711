#pragma once
// The certificates on disk that a connection to a server or a proxy uses.

#include <string>

#include "core/base/result.h"

namespace es::http_client {

struct CertificateFiles {
  std::string authorities;              // PEM; trusted in addition to those of the system
  std::string client_certificate_path;  // empty if there is none
  std::string client_key_path;
};

// Reads an Endpoint::certificates_dir, which may be missing. Errors: kIo, kNotFound, kLimit.
Result<CertificateFiles> read_certificate_files(const std::string& directory);

// Returns the system's CA certificates as PEM: from $SSL_CERT_FILE, or else from `default_path`, or
// else from where distributions keep them. Empty if there are none.
std::string read_system_authorities(const char* default_path = nullptr);

}  // namespace es::http_client
