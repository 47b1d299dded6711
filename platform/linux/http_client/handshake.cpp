#include "platform/linux/http_client/handshake.h"

#include <cstdlib>

#include <algorithm>
#include <utility>
#include "core/base/base64.h"

namespace es::http_client {

Status Handshake::configure(mbedtls_ssl_config& config) {
  crypto::start_psa();
  mbedtls_ssl_conf_cert_profile(&config, &mbedtls_x509_crt_profile_default);
  mbedtls_ssl_conf_ca_cb(&config, find_issuers, this);
  mbedtls_ssl_conf_verify(&config, on_verified, this);
  ES_TRY(const CertificateFiles files, read_certificate_files(peer_.certificates_dir));
  ca_bundle_ = read_system_authorities() + files.authorities;
  return files.client_certificate_path.empty() ? Status() : use_client_certificate(files, config);
}

// mbedTLS erases its copy of the key's file.
Status Handshake::use_client_certificate(const CertificateFiles& files,
                                         mbedtls_ssl_config& config) {
  const std::string& path = files.client_certificate_path;
  const std::string& key_path = files.client_key_path;
  int code = mbedtls_x509_crt_parse_file(&client_certificate_.native, path.c_str());
  if (code >= 0)
    code = crypto::with_random(mbedtls_pk_parse_keyfile, &client_key_.native, key_path.c_str(),
                               nullptr);
  if (code == 0)
    code = mbedtls_ssl_conf_own_cert(&config, &client_certificate_.native, &client_key_.native);
  if (code == 0) return {};
  return crypto::mbedtls_failure(
      Errc::kInvalid, "cannot use the client certificate " + path + " with " + key_path, code);
}

std::vector<std::string> Handshake::trusted_with(const mbedtls_x509_buf& bytes) const {
  constexpr std::string_view kBegin = "-----BEGIN CERTIFICATE-----";
  std::vector<std::string> found;
  std::string_view rest = ca_bundle_;
  for (size_t at = rest.find(kBegin); at != rest.npos; at = rest.find(kBegin)) {
    rest.remove_prefix(at + kBegin.size());
    const auto der = from_base64(rest.substr(0, rest.find('-')));
    if (der && der->find(crypto::view(bytes)) != der->npos) found.push_back(*der);
  }
  return found;
}

// Parses only the CA certificates that contain the issuer's name: the whole bundle would take more
// than half a megabyte. Skips those that mbedTLS cannot parse. mbedTLS frees the result.
int Handshake::find_issuers(void* self, const mbedtls_x509_crt* child,
                            mbedtls_x509_crt** issuers) noexcept {
  Handshake& handshake = *static_cast<Handshake*>(self);
  *issuers = static_cast<mbedtls_x509_crt*>(std::calloc(1, sizeof(mbedtls_x509_crt)));
  if (*issuers == nullptr) return MBEDTLS_ERR_X509_ALLOC_FAILED;
  for (const std::string& der : handshake.trusted_with(child->issuer_raw)) {
    if (mbedtls_x509_crt_parse_der(*issuers, crypto::data_of(der), der.size()) != 0)
      handshake.obstacle_ =
          std::string("has a CA certificate that cannot be read: ") + kUnusableCertificates;
  }
  return 0;
}

// mbedTLS calls this for the server's own certificate last. If that one is trusted, its issuer need not be.
int Handshake::on_verified(void* self, mbedtls_x509_crt* certificate, int depth,
                           uint32_t* flags) noexcept {
  Handshake& handshake = *static_cast<Handshake*>(self);
  handshake.error_flags_ |=
      std::exchange(*flags, 0) &
      (handshake.peer_.skip_verify ? 0 : ~uint32_t{MBEDTLS_X509_BADCERT_FUTURE});
  if (depth > 0) return 0;
  if (handshake.error_flags_ != 0 && std::ranges::count(handshake.trusted_with(certificate->raw),
                                                        crypto::view(certificate->raw)) > 0)
    handshake.error_flags_ &= ~uint32_t{MBEDTLS_X509_BADCERT_NOT_TRUSTED};
  for (const mbedtls_x509_crt* one = certificate->next; one != nullptr; one = one->next) {
    for (const mbedtls_x509_crt* later = one->next; later != nullptr; later = later->next) {
      if (crypto::view(later->issuer_raw) == crypto::view(one->subject_raw))
        handshake.obstacle_ =
            "comes with a chain that is out of order; each certificate must precede its issuer";
    }
  }
  *flags = handshake.error_flags_;
  return 0;
}

std::optional<Error> Handshake::verification_error() const {
  if (error_flags_ == 0) return {};
  std::string reason = "has a weak key or signature, or is not meant for a server";
  if ((error_flags_ & MBEDTLS_X509_BADCERT_NOT_TRUSTED) != 0)
    reason = !obstacle_.empty()
                 ? obstacle_
                 : "is signed by an unknown authority; put its CA certificate into " +
                       peer_.certificates_dir + "/ca.crt";
  else if ((error_flags_ & MBEDTLS_X509_BADCERT_CN_MISMATCH) != 0)
    reason = "is for another host";
  else if ((error_flags_ & MBEDTLS_X509_BADCERT_EXPIRED) != 0)
    reason = "has expired, or the clock of this node is wrong";
  return Error{Errc::kUnauthorized, "the certificate of " + peer_.host + " " + reason};
}

}  // namespace es::http_client
