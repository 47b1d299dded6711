// The pinned libcurl uses our mbedTLS, so a Handshake can verify each peer.

#include <curl/curl.h>

#include <cstdlib>
#include <cstring>
#include <vector>

#include "platform/linux/http_client/handshake.h"
#include "platform/linux/http_client/tls_backend.h"

namespace es::http_client {

namespace {

// libcurl has mbedTLS's code only in its message. There is none if the socket has failed.
std::optional<int> mbedtls_code(const char* message) {
  const char* hex = std::strstr(message, "(-0x");
  if (hex == nullptr) return {};
  return static_cast<int>(std::strtol(hex + 1, nullptr, 16));
}

Error handshake_error(const char* message) {
  const int code = mbedtls_code(message).value_or(0);
  if (code == 0 || code == MBEDTLS_ERR_SSL_CONN_EOF) return connection_closed();
  Error error = crypto::mbedtls_failure(
      code == MBEDTLS_ERR_SSL_ILLEGAL_PARAMETER ? Errc::kUnsupported : Errc::kCorrupt, "TLS failed",
      code);
  // The codes of the modules X509 and PK lie in this range. A server whose key we do not offer sends an alert.
  if (code <= -0x2000 && code > -0x4000)
    error.message =
        std::string("a certificate of the server cannot be read: ") + kUnusableCertificates;
  else if (code == MBEDTLS_ERR_SSL_FATAL_ALERT_MESSAGE)
    error.message += std::string("; the server's key may be the cause: ") + kUnusableCertificates;
  return error;
}

class PinnedTls final : public TlsBackend {
 public:
  PinnedTls(CURL* easy, const Request& request) : request_(request) {
    const curl_ssl_ctx_callback configure = [](CURL*, void* config, void* self) {
      return static_cast<PinnedTls*>(self)->on_handshake(*static_cast<mbedtls_ssl_config*>(config));
    };
    ES_ASSERT(curl_easy_setopt(easy, CURLOPT_SSL_CTX_FUNCTION, configure) == CURLE_OK);
    ES_ASSERT(curl_easy_setopt(easy, CURLOPT_SSL_CTX_DATA, this) == CURLE_OK);
  }

  void on_response() override { handshakes_.clear(); }

  std::optional<Error> error_from(int curl_code, const char* message) const override {
    if (!configured_.ok()) return configured_.error();
    if (!handshakes_.empty()) {
      if (auto error = handshakes_.back()->verification_error()) return error;
    }
    if (curl_code == CURLE_SSL_CONNECT_ERROR) return handshake_error(message);
    return {};
  }

  bool is_end_of_stream(int curl_code, const char* message) const override {
    return curl_code == CURLE_RECV_ERROR && mbedtls_code(message) == 0;
  }

 private:
  // libcurl does not say with whom. A request opens at most one connection, and the proxy is first.
  CURLcode on_handshake(mbedtls_ssl_config& config) {
    const bool is_proxy = request_.proxy && request_.proxy->is_secure && handshakes_.empty();
    handshakes_.push_back(
        std::make_unique<Handshake>(is_proxy ? *request_.proxy : request_.server));
    configured_ = handshakes_.back()->configure(config);
    return configured_.ok() ? CURLE_OK : CURLE_SSL_CERTPROBLEM;
  }

  const Request& request_;
  std::vector<std::unique_ptr<Handshake>> handshakes_;  // with the proxy, then with the server
  Status configured_;
};

}  // namespace

Result<std::unique_ptr<TlsBackend>> TlsBackend::attach(void* easy, const Request& request) {
  return std::unique_ptr<TlsBackend>(std::make_unique<PinnedTls>(easy, request));
}

}  // namespace es::http_client
