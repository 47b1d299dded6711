#pragma once
// Request: one HTTP request to a server outside the cluster, and the way to that server.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/time.h"
#include "platform/linux/dns/resolver.h"

namespace es::http_client {

// A server or a proxy.
struct Endpoint {
  std::string host;  // a name or an address, without brackets
  uint16_t port = 0;
  bool is_secure = false;  // TLS 1.2 or 1.3
  // In Docker's layout: CA certificates in *.crt, which add to those of the system, and a client
  // certificate in NAME.cert and NAME.key. May be missing.
  std::string certificates_dir = {};
  bool skip_verify = false;
};

// No string may contain CR or LF, except `form`.
struct Request {
  Endpoint server;
  std::string target = "/";               // path and query, encoded
  std::vector<std::string> headers = {};  // "Name: value"
  std::string form = {};                  // the body of a POST; empty: GET
  std::optional<Endpoint> proxy = {};
  std::vector<std::string> proxy_headers = {};
  // The server must send 4 KiB within each `timeout` spent waiting for it. Connecting may take half
  // of it, and the lookup of the name a quarter.
  Duration timeout;
  dns::Resolver resolver = {};
  bool is_put = false;  // `form` is the body of a PUT
};

}  // namespace es::http_client
