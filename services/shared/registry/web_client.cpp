#include "services/shared/registry/web_client.h"

#include <algorithm>
#include <utility>

#include "core/base/amount.h"
#include "core/base/base64.h"
#include "core/base/text.h"

namespace es::registry {

namespace {

// As in Go's HTTP client, which Docker uses. The error message repeats the number.
constexpr int kMaxRedirects = 10;
constexpr uint64_t kMaxRetryAfterSeconds = 86'400;

}  // namespace

Result<std::unique_ptr<Download>> WebClient::send(WebRequest request) {
  const std::string origin = request.url.origin();
  std::string authorized = origin;  // The only origin that gets the authorization.
  for (int redirects = 0; redirects <= kMaxRedirects; ++redirects) {
    if (std::ranges::any_of(request.authorization, [](unsigned char c) { return c < ' '; }))
      return invalid("the registry's token contains a control character");
    ES_TRY(auto download, send_once(request));
    const int status = download->status();
    if (status == 401 && request.url.origin() != origin) {
      const Error denied{Errc::kUnauthorized, "the server redirects to " + request.url.origin() +
                                                  ", which denies access"};
      if (!request.authorize ||
          std::exchange(authorized, request.url.origin()) == request.url.origin())
        return Error(denied);
      auto token = request.authorize(request.url, download->header("WWW-Authenticate"));
      if (!token.ok() && token.error().code == Errc::kUnavailable) return token.error();
      if (!token.ok() || token->empty()) return Error(denied);
      request.authorization = std::move(*token);
      continue;
    }
    if (status / 100 != 3 || download->header("Location").empty()) return download;
    ES_TRY(Url next, request.url.resolve(download->header("Location")));
    if (request.url.is_secure && !next.is_secure && !settings_.is_insecure(next))
      return invalid(
          "the server redirects to " + next.origin() +
          ", which is not encrypted; to allow this, start the daemon with --insecure-registry " +
          next.authority());
    if (next.origin() != authorized) request.authorization = request.form = "";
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
  retry_after_ = {};
  ES_TRY(auto download, Download::start(outgoing, connections_, cancellation_));
  if (download->status() == 429 || download->status() == 503) {
    const uint64_t wait_s = parse_count(download->header("Retry-After")).value_or(0);
    retry_after_ = seconds(static_cast<int64_t>(std::min(wait_s, kMaxRetryAfterSeconds)));
  }
  return download;
}

http_client::Endpoint WebClient::endpoint_of(const Url& url) const {
  return {url.host, url.port, url.is_secure, settings_.certificates_dir + "/" + url.authority(),
          settings_.is_insecure(url)};
}

}  // namespace es::registry
