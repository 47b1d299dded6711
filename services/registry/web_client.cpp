#include "services/registry/web_client.h"

#include <algorithm>

#include "core/base/base64.h"
#include "core/model/address.h"

namespace es::registry {

namespace {

// As in Go's HTTP client, which Docker uses. The error message repeats the number.
constexpr int kMaxRedirects = 10;

std::string proxy_header(const Url& proxy) {
  return proxy.user_info.empty() ? ""
                                 : "Proxy-Authorization: Basic " + base64(proxy.user_info) + "\r\n";
}

std::string text_of(const WebRequest& request, const std::optional<Url>& proxy) {
  const Url& url = request.url;
  const bool is_for_proxy = proxy && !url.is_secure;
  std::string text = request.form.empty() ? "GET " : "POST ";
  if (is_for_proxy) text += url.origin();
  text += url.target + " HTTP/1.1\r\nHost: " + url.authority() + "\r\nUser-Agent: edgeswarm\r\n";
  if (is_for_proxy) text += proxy_header(*proxy);
  for (const http::Header& one : request.headers) text += one.name + ": " + one.value + "\r\n";
  if (!request.authorization.empty()) text += "Authorization: " + request.authorization + "\r\n";
  if (!request.form.empty())
    text += "Content-Type: application/x-www-form-urlencoded\r\nContent-Length: " +
            std::to_string(request.form.size()) + "\r\n";
  return text + "\r\n" + request.form;
}

}  // namespace

Result<std::unique_ptr<Download>> WebClient::send(WebRequest request) {
  if (std::ranges::any_of(request.authorization, [](unsigned char c) { return c < ' '; }))
    return invalid("the registry's token contains a control character");
  const std::string origin = request.url.origin();
  for (int redirects = 0; redirects <= kMaxRedirects; ++redirects) {
    ES_TRY(auto download, send_once(request));
    const int status = download->response().status;
    // Its challenge could name any server to receive the password.
    if (status == 401 && request.url.origin() != origin)
      return Error{Errc::kUnauthorized,
                   "the server redirects to " + request.url.origin() + ", which denies access"};
    if (status / 100 != 3 || download->header("Location").empty()) return download;
    ES_TRY(Url next, request.url.resolve(download->header("Location")));
    if (request.url.is_secure && !next.is_secure && !settings_.is_insecure(next))
      return invalid(
          "the server redirects to " + next.origin() +
          ", which is not encrypted; to allow this, start the daemon with --insecure-registry " +
          next.authority());
    if (next.origin() != origin) request.authorization = request.form = "";
    request.url = std::move(next);
  }
  return Error{Errc::kLimit, "the server redirects more than 10 times"};
}

Result<std::unique_ptr<Download>> WebClient::send_once(const WebRequest& request) {
  ES_TRY(const std::optional<Url> proxy, settings_.proxies.proxy_for(request.url));
  const std::string text = text_of(request, proxy);
  const Download::ReleaseConnection release = [this,
                                               origin = request.url.origin()](auto connection) {
    idle_origin_ = origin;
    idle_ = std::move(connection);
  };
  if (idle_ && idle_origin_ == request.url.origin()) {
    auto download = Download::start(std::move(idle_), text, release);
    // The server may have closed it meanwhile.
    if (download.ok() || download.error().code != Errc::kUnavailable) return download;
  }
  Connected connected = connect(request.url, proxy, tls_client::TlsVersions::kBoth);
  if (!connected.ok() && connected.error().code == Errc::kUnsupported)
    connected = connect(request.url, proxy, tls_client::TlsVersions::kTls12Only);
  ES_TRY(auto connection, std::move(connected));
  return Download::start(std::move(connection), text, release);
}

WebClient::Connected WebClient::connect(const Url& url, const std::optional<Url>& proxy,
                                        tls_client::TlsVersions versions) const {
  const Url& first = proxy ? *proxy : url;
  ES_TRY(auto connection,
         tls_client::connect_tcp(first.host, first.port, settings_.timeout, cancellation_));
  ES_TRY(connection, secure(std::move(connection), first, versions));
  if (!proxy || !url.is_secure) return connection;
  const std::string host = SocketAddress{url.host, url.port}.to_string();  // RFC 9110 §9.3.6
  std::unique_ptr<tls_client::Connection> tunnel;
  ES_TRY(const auto download, Download::start(std::move(connection),
                                              "CONNECT " + host + " HTTP/1.1\r\nHost: " + host +
                                                  "\r\n" + proxy_header(*proxy) + "\r\n",
                                              [&](auto kept) { tunnel = std::move(kept); }));
  if (download->is_ok() && tunnel) return secure(std::move(tunnel), url, versions);
  return unavailable("the proxy " + proxy->authority() + " responded with status " +
                     std::to_string(download->response().status));
}

WebClient::Connected WebClient::secure(std::unique_ptr<tls_client::Connection> plain,
                                       const Url& url, tls_client::TlsVersions versions) const {
  if (!url.is_secure) return plain;
  ES_TRY(tls_client::Trust trust,
         tls_client::Trust::load(settings_.certificates_dir + "/" + url.authority()));
  trust.skip_verify = settings_.is_insecure(url);
  return tls_client::start_tls(std::move(plain), url.host, trust, versions);
}

}  // namespace es::registry
