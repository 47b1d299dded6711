#include "platform/linux/tls_client/trust.h"

#include <cstdlib>

#include "core/base/base64.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"

namespace es::tls_client {

namespace {

// Must exceed the CA bundles of distributions, which have a few hundred kilobytes.
constexpr size_t kMaxBundleBytes = 4 << 20;

std::string system_bundle() {
  if (const char* path = std::getenv("SSL_CERT_FILE"))
    return os::read_file(path, kMaxBundleBytes).value_or("");
  for (const char* path : {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
                           "/etc/ssl/cert.pem"}) {
    if (auto text = os::read_file(path, kMaxBundleBytes); text.ok()) return std::move(*text);
  }
  return {};
}

}  // namespace

Result<Trust> Trust::load(const std::string& directory) {
  Trust trust;
  trust.directory = directory;
  trust.ca_bundle = system_bundle();
  os::DirectoryReader names(directory);
  while (const dirent* entry = names ? names.next() : nullptr) {
    const std::string path = directory + "/" + entry->d_name;
    if (path.ends_with(".crt")) {
      ES_TRY(const std::string text, os::read_file(path, kMaxBundleBytes));
      trust.ca_bundle += text;
    } else if (path.ends_with(".cert")) {
      ES_TRY(trust.client_certificate, os::read_file(path, os::kSmallFileBytes));
      ES_TRY(trust.client_key,
             crypto::read_secret(path.substr(0, path.rfind('.')) + ".key", os::kSmallFileBytes));
    }
  }
  return trust;
}

std::vector<std::string> Trust::find_ca_certificates(std::string_view name) const {
  constexpr std::string_view kBegin = "-----BEGIN CERTIFICATE-----";
  std::vector<std::string> found;
  std::string_view rest = ca_bundle;
  for (size_t at = rest.find(kBegin); at != rest.npos; at = rest.find(kBegin)) {
    rest.remove_prefix(at + kBegin.size());
    auto der = from_base64(rest.substr(0, rest.find('-')));
    if (der && der->find(name) != der->npos) found.push_back(std::move(*der));
  }
  return found;
}

}  // namespace es::tls_client
