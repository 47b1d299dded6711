#include "platform/linux/http_client/certificate_files.h"

#include <cstdlib>

#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"

namespace es::http_client {

namespace {

// Must exceed the CA bundles of distributions, which have a few hundred kilobytes.
constexpr size_t kMaxBundleBytes = 4 << 20;

}  // namespace

Result<CertificateFiles> read_certificate_files(const std::string& directory) {
  CertificateFiles files;
  os::DirectoryReader names(directory);
  while (const dirent* entry = names ? names.next() : nullptr) {
    const std::string path = directory + "/" + entry->d_name;
    if (path.ends_with(".cert")) {
      files.client_certificate_path = path;
      files.client_key_path = path.substr(0, path.rfind('.')) + ".key";
    }
    if (!path.ends_with(".crt")) continue;
    ES_TRY(const std::string text, os::read_file(path, kMaxBundleBytes));
    files.authorities += '\n';  // the text before it may lack its last one
    files.authorities += text;
  }
  return files;
}

std::string read_system_authorities(const char* default_path) {
  if (const char* path = std::getenv("SSL_CERT_FILE"))
    return os::read_file(path, kMaxBundleBytes).value_or("");
  for (const char* path : {default_path, "/etc/ssl/certs/ca-certificates.crt",
                           "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/cert.pem"}) {
    if (path == nullptr) continue;
    if (auto text = os::read_file(path, kMaxBundleBytes); text.ok()) return std::move(*text);
  }
  return {};
}

}  // namespace es::http_client
