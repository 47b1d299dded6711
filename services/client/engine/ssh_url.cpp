#include "services/client/engine/ssh_url.h"

#include <algorithm>

#include "core/base/amount.h"
#include "core/base/ascii.h"

namespace es::client {

namespace {

constexpr size_t kMaxUrlPartBytes = 255;  // the limit of a DNS name

// `others`: the characters that are allowed besides letters and digits.
bool is_plain_url_part(std::string_view part, std::string_view others) {
  return !part.empty() && part.size() <= kMaxUrlPartBytes && part.front() != '-' &&
         std::ranges::all_of(part, [others](char c) {
           return is_alphanumeric(c) || others.find(c) != std::string_view::npos;
         });
}

}  // namespace

Result<SshUrl> SshUrl::parse(std::string_view text) {
  if (!text.starts_with(kSshScheme)) return invalid("must be ssh://[USER@]HOST[:PORT]");
  text.remove_prefix(kSshScheme.size());
  SshUrl url;
  if (const size_t slash = text.find('/'); slash != text.npos) {
    if (slash + 1 < text.size()) url.socket = text.substr(slash);
    if (!is_plain_url_part(text.substr(slash), "/._-"))
      return invalid("the path of the socket may have only letters, digits and / . _ -");
    text = text.substr(0, slash);
  }
  if (const size_t at = text.rfind('@'); at != text.npos) {
    url.user = text.substr(0, at);
    if (url.user.find(':') != url.user.npos)
      return invalid("must not contain a password; use a key, or let ssh ask for it");
    if (!is_plain_url_part(url.user, "._-@"))
      return invalid("the user must have only letters, digits and . _ - @, and not begin with -");
    text.remove_prefix(at + 1);
  }
  if (const size_t colon = text.rfind(':'); colon != text.npos && !text.ends_with(']')) {
    url.port = text.substr(colon + 1);
    const uint64_t port = parse_count(url.port).value_or(0);
    if (port == 0 || port > 65'535) return invalid("the port must be between 1 and 65535");
    url.port = std::to_string(port);
    text = text.substr(0, colon);
  }
  const bool is_ipv6 = text.starts_with('[') && text.ends_with(']') && text.find(':') != text.npos;
  url.host = is_ipv6 ? text.substr(1, text.size() - 2) : text;
  if (!is_plain_url_part(url.host, is_ipv6 ? ":.%" : "._-"))
    return invalid("the host must be a name, an IPv4 address, or an IPv6 address in brackets");
  return url;
}

std::string SshUrl::to_string() const {
  return std::string(kSshScheme) + (user.empty() ? "" : user + "@") +
         (host.find(':') == host.npos ? host : "[" + host + "]") +
         (port.empty() ? "" : ":" + port) + socket;
}

// Uses no backslash, which fish interprets inside single quotes when the result is quoted again.
std::string shell_quoted(std::string_view word) {
  std::string quoted = "'";
  for (const char c : word) quoted += c == '\'' ? std::string("'\"'\"'") : std::string(1, c);
  return quoted + "'";
}

}  // namespace es::client
