#include "services/shared/registry/web_client.h"

#include <algorithm>

#include "core/base/base64.h"

namespace es::registry {

namespace {

// As in Go's HTTP client, which Docker uses. The error message repeats the number.
constexpr int kMaxRedirects = 10;

}  // namespace

Result<std::unique_ptr<Download>> WebClient::send(WebRequest request) {
  if (std::ranges::any_of(request.authorization, [](unsigned char c) { return c < ' '; }))
    return invalid("the registry's token contains a control character");
  const std::string origin = request.url.origin();
  for (int redirects = 0; redirects <= kMaxRedirects; ++redirects) {
    ES_TRY(auto download, send_once(request));
    const int status = download->status();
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
  return over_limit("the server redirects more than 10 times");
}

Result<std::unique_ptr<Download>> WebClient::send_once(const WebRequest& request) {
  ES_TRY(const std::optional<Url> proxy, settings_.proxies.proxy_for(request.url));
  http_client::Request outgoing{.server = endpoint_of(request.url),
                                .target = request.url.target,
                                .headers = request.headers,
                                .form = request.form,
                                .timeout = settings_.timeout,
                                .resolver = settings_.resolver,
                                .is_put = request.is_put};
  if (!request.authorization.empty())
    outgoing.headers.push_back("Authorization: " + request.authorization);
  if (proxy) outgoing.proxy = endpoint_of(*proxy);
  if (proxy && !proxy->user_info.empty())
    outgoing.proxy_headers = {"Proxy-Authorization: Basic " + base64(proxy->user_info)};
  return Download::start(outgoing, connections_, cancellation_);
}

http_client::Endpoint WebClient::endpoint_of(const Url& url) const {
  return {url.host, url.port, url.is_secure, settings_.certificates_dir + "/" + url.authority(),
          settings_.is_insecure(url)};
}

}  // namespace es::registry
