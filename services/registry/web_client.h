#pragma once
// WebClient: blocking HTTP and HTTPS, with proxies and redirects.

#include <memory>
#include <string>

#include "platform/linux/tls_client/secure_connection.h"
#include "services/registry/download.h"
#include "services/registry/settings.h"

namespace es::registry {

struct WebRequest {
  Url url;
  http::Headers headers = {};
  // Only the origin of `url` gets these two.
  std::string authorization = {};
  std::string form = {};  // the body of a POST; empty: GET
};

class WebClient {
 public:
  // Both must outlive the client, and the client its downloads.
  WebClient(const Settings& settings, const os::Cancellation& cancellation)
      : settings_(settings), cancellation_(cancellation) {}

  // Returns the response, whatever its status is, unless it is a redirect. Errors: kUnavailable and
  // kTimeout, which are worth another attempt; kUnauthorized, kCorrupt, kInvalid, kLimit.
  Result<std::unique_ptr<Download>> send(WebRequest request);

 private:
  using Connected = Result<std::unique_ptr<tls_client::Connection>>;

  Result<std::unique_ptr<Download>> send_once(const WebRequest& request);
  Connected connect(const Url& url, const std::optional<Url>& proxy,
                    tls_client::TlsVersions versions) const;
  Connected secure(std::unique_ptr<tls_client::Connection> plain, const Url& url,
                   tls_client::TlsVersions versions) const;

  const Settings& settings_;
  const os::Cancellation& cancellation_;
  std::string idle_origin_;
  std::unique_ptr<tls_client::Connection> idle_;
};

}  // namespace es::registry
