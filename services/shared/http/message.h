#pragma once
// HTTP/1.1 requests and responses as values.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/result.h"

namespace es::http {

struct Header {
  std::string name;
  std::string value;
};
using Headers = std::vector<Header>;

// Returns the value of the first header with this name, in any case; nothing if there is none.
std::optional<std::string_view> find_header(const Headers& headers, std::string_view name);
size_t count_headers(const Headers& headers, std::string_view name);

// The request target (RFC 9112 §3.2), such as "/v1.47/nodes?filters=%7B%7D", decoded.
struct Target {
  std::string path;                                        // begins with '/'
  std::vector<std::pair<std::string, std::string>> query;  // in the order given

  // Returns the first value with this name, or "".
  std::string_view parameter(std::string_view name) const;
  bool has(std::string_view name) const;
  // Docker's rule: "", "0", "no", "false" and "none" are false, everything else is true.
  bool flag(std::string_view name) const;
};

// Errors: kInvalid for invalid escapes, for control characters in the path, and for NUL bytes,
// encoded ones too.
Result<Target> parse_target(std::string_view text);
// Decodes %-escapes (RFC 3986 §2.1). '+' means a space in a query, but not in a path. Errors:
// kInvalid for invalid escapes, NUL bytes, and control characters in a path.
Result<std::string> percent_decode(std::string_view text, bool in_query);
// Encodes all but unreserved characters. Keeps '/' if `keep_slash` is set.
std::string percent_encode(std::string_view text, bool keep_slash = false);

// With this header, our client says who gives a command. Its value is percent-encoded.
constexpr const char* kAuthorHeader = "Edgeswarm-Author";

struct Request {
  std::string method;
  Target target;
  Headers headers;
  std::string body;  // empty when the body is streamed
  bool keep_alive = true;
  bool is_http_1_0 = false;
  bool wants_upgrade = false;  // "Upgrade: tcp", Docker's way to get a plain stream
};

struct Response {
  int status = 200;
  Headers headers;  // without Content-Length, Transfer-Encoding, Connection and Date
  std::string body;
};

std::string_view reason_phrase(int status);

// An error as Docker's clients read it: {"message": …}, Content-Type exactly "application/json".
// A reason is sent as the further member "reason", which these clients ignore.
Response error_response(int status, std::string_view message, Reason reason = Reason::kNone);

}  // namespace es::http
