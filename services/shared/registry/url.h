#pragma once
// Url: an address for HTTP (RFC 3986), and the choice of a proxy for it.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/result.h"

namespace es::registry {

struct Url {
  bool is_secure = true;
  std::string user_info;  // "user:password", decoded
  std::string host;       // in lower case, without brackets
  uint16_t port = 443;
  std::string target = "/";  // path and query, encoded

  // Parses an absolute URL. The result contains no CR or LF, so it cannot inject a header. Errors:
  // kInvalid, without the text, which may be secret.
  static Result<Url> parse(std::string_view text);
  // Resolves a Location header against this URL (RFC 3986 §5). Errors: kInvalid.
  Result<Url> resolve(std::string_view location) const;

  std::string authority() const;  // "host:port", without the default port
  std::string origin() const;     // "https://host:port"
  bool is_loopback() const;
};

// True if the URL's host matches `pattern`: "*", a range of addresses, or a host with an optional
// port.
bool is_host_in(const Url& url, std::string_view pattern);

struct Proxies {
  std::string http;
  std::string https;
  std::string no_proxy;  // patterns and domains, with commas between them

  // Reads HTTP_PROXY, HTTPS_PROXY and NO_PROXY, or these names in lower case.
  static Proxies from_environment();
  // Returns nothing for a direct connection. Errors: kInvalid if the proxy's URL is malformed.
  Result<std::optional<Url>> proxy_for(const Url& url) const;
};

}  // namespace es::registry
