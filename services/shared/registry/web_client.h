#pragma once
// WebClient: applies a node's settings to requests, and follows redirects. It does not leave these
// to libcurl, because each host has its own certificates, proxy and permission for plain HTTP.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "platform/linux/http_client/download.h"
#include "services/shared/registry/settings.h"

namespace es::registry {

using http_client::Download;

struct WebRequest {
  Url url;
  std::vector<std::string> headers = {};  // "Name: value"
  // Only the origin of `url` gets these two.
  std::string authorization = {};
  std::string form = {};  // the body of a POST; empty: GET
  bool is_put = false;    // `form` is the body of a PUT; only for send_once()
  // Returns the authorization for another origin to which a redirect has led, and which has sent this
  // challenge. It must use no login, because the challenge could name any server to receive it.
  std::function<Result<std::string>(const Url&, const std::string& challenge)> authorize = {};
};

class WebClient {
 public:
  // Both must outlive the client, and the client its downloads.
  WebClient(const Settings& settings, const os::Cancellation& cancellation)
      : settings_(settings), cancellation_(cancellation) {}

  // Returns the response, whatever its status is, unless it is a redirect. Errors: kUnavailable and
  // kTimeout, which are worth another attempt; kUnauthorized, kCorrupt, kInvalid, kLimit.
  Result<std::unique_ptr<Download>> send(WebRequest request);

  // The same, but a redirect is returned like any other response.
  Result<std::unique_ptr<Download>> send_once(const WebRequest& request);

  // What the last response has asked for with Retry-After; 0 if it has not.
  Duration retry_after() const { return retry_after_; }

 private:
  http_client::Endpoint endpoint_of(const Url& url) const;

  const Settings& settings_;
  const os::Cancellation& cancellation_;
  http_client::ConnectionPool connections_;
  Duration retry_after_;
};

}  // namespace es::registry
