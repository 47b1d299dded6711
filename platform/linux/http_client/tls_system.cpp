// The system's libcurl verifies each peer itself, with whichever TLS library it has.

#include <curl/curl.h>

#include <cstdlib>

#include "platform/linux/http_client/certificate_files.h"
#include "platform/linux/http_client/tls_backend.h"

namespace es::http_client {

namespace {

// libcurl has each of these options once for the server, and once for the proxy.
struct PeerOptions {
  CURLoption version, verify_peer, verify_host, authorities, authorities_dir, certificate, key;
};
constexpr PeerOptions kServerOptions{
    CURLOPT_SSLVERSION, CURLOPT_SSL_VERIFYPEER, CURLOPT_SSL_VERIFYHOST, CURLOPT_CAINFO_BLOB,
    CURLOPT_CAPATH,     CURLOPT_SSLCERT,        CURLOPT_SSLKEY};
constexpr PeerOptions kProxyOptions{CURLOPT_PROXY_SSLVERSION,     CURLOPT_PROXY_SSL_VERIFYPEER,
                                    CURLOPT_PROXY_SSL_VERIFYHOST, CURLOPT_PROXY_CAINFO_BLOB,
                                    CURLOPT_PROXY_CAPATH,         CURLOPT_PROXY_SSLCERT,
                                    CURLOPT_PROXY_SSLKEY};

Status configure_peer(CURL* easy, const Endpoint& peer, const PeerOptions& options) {
  if (!peer.is_secure) return {};
  const auto set = [&](CURLoption option, auto value) -> Status {
    const CURLcode code = curl_easy_setopt(easy, option, value);
    if (code == CURLE_OK) return {};
    return invalid("the system's libcurl refuses the TLS settings for " + peer.host + " (" +
                   curl_easy_strerror(code) +
                   "); build edgeswarm with a libcurl that uses OpenSSL");
  };
  ES_CHECK(set(options.version, long{CURL_SSLVERSION_TLSv1_2}));
  ES_TRY(const CertificateFiles files, read_certificate_files(peer.certificates_dir));
  if (!files.client_certificate_path.empty()) {
    ES_CHECK(set(options.certificate, files.client_certificate_path.c_str()));
    ES_CHECK(set(options.key, files.client_key_path.c_str()));
  }
  if (peer.skip_verify) {
    ES_CHECK(set(options.verify_peer, 0L));
    return set(options.verify_host, 0L);
  }
  const bool replaces_defaults = std::getenv("SSL_CERT_FILE") != nullptr;
  if (!replaces_defaults && files.authorities.empty()) return {};
  if (replaces_defaults) ES_CHECK(set(options.authorities_dir, nullptr));
  // The option replaces libcurl's own file, and must not be empty.
  const char* default_path = nullptr;
  curl_easy_getinfo(easy, CURLINFO_CAINFO, &default_path);
  std::string pem = read_system_authorities(default_path) + files.authorities + "\n";
  curl_blob blob{pem.data(), pem.size(), CURL_BLOB_COPY};
  return set(options.authorities, &blob);
}

class SystemTls final : public TlsBackend {
 public:
  // libcurl has one code for a handshake that was cut off and for a server that does not speak TLS.
  // Only its trace shows whether the server has sent anything.
  SystemTls(CURL* easy, const Request& request) : easy_(easy), request_(request) {
    const curl_debug_callback trace = [](CURL*, curl_infotype kind, char*, size_t, void* self) {
      if (kind == CURLINFO_SSL_DATA_IN) static_cast<SystemTls*>(self)->has_answer_ = true;
      return 0;
    };
    curl_easy_setopt(easy, CURLOPT_DEBUGFUNCTION, trace);
    curl_easy_setopt(easy, CURLOPT_DEBUGDATA, this);
    curl_easy_setopt(easy, CURLOPT_VERBOSE, 1L);
  }

  void on_response() override { curl_easy_setopt(easy_, CURLOPT_VERBOSE, 0L); }

  std::optional<Error> error_from(int curl_code, const char* message) const override {
    const Endpoint& peer = current_peer();
    switch (curl_code) {
      case CURLE_PEER_FAILED_VERIFICATION:
        return Error{Errc::kUnauthorized,
                     "the certificate of " + peer.host + " was refused (" + message +
                         "); check the clock of this node, or put its CA certificate into " +
                         peer.certificates_dir + "/ca.crt"};
      case CURLE_SSL_CACERT_BADFILE:
        return invalid("cannot use the CA certificates of the system and in " +
                       peer.certificates_dir + ": " + message);
      case CURLE_SSL_CERTPROBLEM:
      case CURLE_BAD_FUNCTION_ARGUMENT:  // for a key that cannot be read
        return invalid("cannot use the client certificate in " + peer.certificates_dir + ": " +
                       message);
      case CURLE_SSL_CONNECT_ERROR:
        if (has_answer_) return corrupt(std::string("TLS failed: ") + message);
        return unavailable(connection_closed().message + ": " + message);
      default:
        return {};
    }
  }

  bool is_end_of_stream(int, const char*) const override { return false; }

 private:
  // The handshake with the server begins when the proxy has answered CONNECT.
  const Endpoint& current_peer() const {
    long status = 0;
    curl_easy_getinfo(easy_, CURLINFO_HTTP_CONNECTCODE, &status);
    return request_.proxy && status == 0 ? *request_.proxy : request_.server;
  }

  CURL* easy_;
  const Request& request_;
  bool has_answer_ = false;
};

}  // namespace

Result<std::unique_ptr<TlsBackend>> TlsBackend::attach(void* easy, const Request& request) {
  ES_CHECK(configure_peer(easy, request.server, kServerOptions));
  if (request.proxy) ES_CHECK(configure_peer(easy, *request.proxy, kProxyOptions));
  return std::unique_ptr<TlsBackend>(std::make_unique<SystemTls>(easy, request));
}

}  // namespace es::http_client
