#include "platform/linux/tls_client/secure_connection.h"

#include <mbedtls/ssl.h>

#include <algorithm>
#include <cstdlib>
#include <optional>

#include "platform/linux/crypto/mbedtls.h"

namespace es::tls_client {

namespace {

const unsigned char* as_bytes(const char* text) {
  return reinterpret_cast<const unsigned char*>(text);
}

// Skips certificates that mbedTLS cannot parse. mbedTLS frees the result.
int find_issuers(void* trust, const mbedtls_x509_crt* child, mbedtls_x509_crt** issuers) noexcept {
  *issuers = static_cast<mbedtls_x509_crt*>(std::calloc(1, sizeof(mbedtls_x509_crt)));
  if (*issuers == nullptr) return MBEDTLS_ERR_X509_ALLOC_FAILED;
  const std::string_view name(reinterpret_cast<const char*>(child->issuer_raw.p),
                              child->issuer_raw.len);
  for (const std::string& der : static_cast<const Trust*>(trust)->find_ca_certificates(name))
    mbedtls_x509_crt_parse_der(*issuers, as_bytes(der.data()), der.size());
  return 0;
}

int ignore_tolerated_errors(void* trust, mbedtls_x509_crt*, int /*depth*/,
                            uint32_t* flags) noexcept {
  *flags &=
      static_cast<const Trust*>(trust)->skip_verify ? 0 : ~uint32_t{MBEDTLS_X509_BADCERT_FUTURE};
  return 0;
}

std::string verification_error(uint32_t flags, const Trust& trust) {
  if ((flags & MBEDTLS_X509_BADCERT_NOT_TRUSTED) != 0)
    return "is signed by an unknown authority; put its CA certificate into " + trust.directory +
           "/ca.crt";
  if ((flags & MBEDTLS_X509_BADCERT_CN_MISMATCH) != 0) return "is for another host";
  if ((flags & MBEDTLS_X509_BADCERT_EXPIRED) != 0)
    return "has expired, or the clock of this node is wrong";
  return "has a weak key or signature, or is not meant for a server";
}

class SecureConnection final : public Connection {
 public:
  explicit SecureConnection(std::unique_ptr<Connection> plain) : plain_(std::move(plain)) {}

  // Without renegotiation, nothing uses `trust` afterwards.
  Status handshake(const std::string& host, const Trust& trust, TlsVersions versions) {
    ES_CHECK(configure(trust));
    if (versions == TlsVersions::kTls12Only)
      mbedtls_ssl_conf_max_tls_version(&config_.native, MBEDTLS_SSL_VERSION_TLS1_2);
    int code = mbedtls_ssl_setup(&ssl_.native, &config_.native);
    if (code == 0) code = mbedtls_ssl_set_hostname(&ssl_.native, host.c_str());
    mbedtls_ssl_set_bio(&ssl_.native, this, send, receive, nullptr);
    if (code == 0) code = mbedtls_ssl_handshake(&ssl_.native);
    if (code == 0) return {};
    if (code == MBEDTLS_ERR_SSL_ILLEGAL_PARAMETER &&
        mbedtls_ssl_get_version_number(&ssl_.native) == MBEDTLS_SSL_VERSION_TLS1_2)
      return failure(Errc::kUnsupported, code);
    if (code != MBEDTLS_ERR_X509_CERT_VERIFY_FAILED) return failure(Errc::kCorrupt, code);
    return Error{Errc::kUnauthorized,
                 "the certificate of " + host + " " +
                     verification_error(mbedtls_ssl_get_verify_result(&ssl_.native), trust)};
  }

  Status write(std::string_view bytes) override {
    while (!bytes.empty()) {
      const int code = mbedtls_ssl_write(&ssl_.native, as_bytes(bytes.data()), bytes.size());
      if (code < 0) return failure(Errc::kUnavailable, code);
      bytes.remove_prefix(static_cast<size_t>(code));
    }
    return {};
  }

  Result<size_t> read(std::span<char> to) override {
    constexpr int kMaxTickets = 64;  // session tickets in a row; they are ignored
    int code = MBEDTLS_ERR_SSL_WANT_READ;
    for (int i = 0; i < kMaxTickets && code == MBEDTLS_ERR_SSL_WANT_READ; ++i)
      code = mbedtls_ssl_read(&ssl_.native, reinterpret_cast<unsigned char*>(to.data()), to.size());
    if (code == MBEDTLS_ERR_SSL_PEER_CLOSE_NOTIFY) return size_t{0};
    if (code < 0) return failure(Errc::kUnavailable, code);
    return static_cast<size_t>(code);
  }

 private:
  Status configure(const Trust& trust) {
    ES_CHECK(crypto::start_psa());
    mbedtls_ssl_config* config = &config_.native;
    ES_ASSERT(mbedtls_ssl_config_defaults(config, MBEDTLS_SSL_IS_CLIENT,
                                          MBEDTLS_SSL_TRANSPORT_STREAM,
                                          MBEDTLS_SSL_PRESET_DEFAULT) == 0);
    mbedtls_ssl_conf_rng(config, crypto::mbedtls_random, nullptr);
    mbedtls_ssl_conf_authmode(config, MBEDTLS_SSL_VERIFY_REQUIRED);
    mbedtls_ssl_conf_ca_cb(config, find_issuers, const_cast<Trust*>(&trust));
    mbedtls_ssl_conf_verify(config, ignore_tolerated_errors, const_cast<Trust*>(&trust));
    if (trust.client_certificate.empty()) return {};
    crypto::Secret key(trust.client_key.size() + 1);  // PEM must end with a zero
    std::ranges::copy(trust.client_key.view(), key.data());
    int code = mbedtls_x509_crt_parse(&own_.native, as_bytes(trust.client_certificate.c_str()),
                                      trust.client_certificate.size() + 1);
    if (code >= 0)
      code = mbedtls_pk_parse_key(&key_.native, as_bytes(key.view().data()), key.size(), nullptr, 0,
                                  crypto::mbedtls_random, nullptr);
    if (code == 0) code = mbedtls_ssl_conf_own_cert(config, &own_.native, &key_.native);
    if (code == 0) return {};
    return crypto::mbedtls_failure(Errc::kInvalid,
                                   "cannot use the client certificate in " + trust.directory, code);
  }

  static int send(void* data, const unsigned char* bytes, size_t size) noexcept {
    auto& self = *static_cast<SecureConnection*>(data);
    const Status sent = self.plain_->write({reinterpret_cast<const char*>(bytes), size});
    return sent.ok() ? static_cast<int>(size) : self.save_error(sent.error());
  }

  static int receive(void* data, unsigned char* to, size_t size) noexcept {
    auto& self = *static_cast<SecureConnection*>(data);
    const auto received = self.plain_->read({reinterpret_cast<char*>(to), size});
    return received.ok() ? static_cast<int>(*received) : self.save_error(received.error());
  }

  int save_error(const Error& error) {
    plain_error_ = error;
    return MBEDTLS_ERR_SSL_INTERNAL_ERROR;
  }

  Error failure(Errc kind, int code) const {
    if (code == MBEDTLS_ERR_SSL_CONN_EOF) return unavailable("the server closed the connection");
    return plain_error_ ? *plain_error_ : crypto::mbedtls_failure(kind, "TLS failed", code);
  }

  std::unique_ptr<Connection> plain_;
  std::optional<Error> plain_error_;
  crypto::X509 own_;
  crypto::Owned<mbedtls_pk_context, mbedtls_pk_init, mbedtls_pk_free> key_;
  crypto::Owned<mbedtls_ssl_config, mbedtls_ssl_config_init, mbedtls_ssl_config_free> config_;
  crypto::Owned<mbedtls_ssl_context, mbedtls_ssl_init, mbedtls_ssl_free> ssl_;
};

}  // namespace

Result<std::unique_ptr<Connection>> start_tls(std::unique_ptr<Connection> plain,
                                              const std::string& host, const Trust& trust,
                                              TlsVersions versions) {
  auto secure = std::make_unique<SecureConnection>(std::move(plain));
  ES_CHECK(secure->handshake(host, trust, versions));
  return std::unique_ptr<Connection>(std::move(secure));
}

}  // namespace es::tls_client
