#include "core/model/address.h"

#include "core/base/text.h"
#include "core/model/ipv4.h"
#include "core/model/ipv6.h"

namespace es {

bool is_numeric_ip(std::string_view text) { return parse_ipv4(text) || parse_ipv6(text); }

std::string SocketAddress::to_string() const {
  if (ip.empty()) return {};
  const std::string host = ip.find(':') == std::string::npos ? ip : "[" + ip + "]";
  return host + ":" + std::to_string(port);
}

Result<SocketAddress> SocketAddress::parse(std::string_view text, uint16_t default_port) {
  const std::string quoted = "\"" + std::string(text) + "\"";
  std::string_view host = text;
  std::string_view port_text;
  bool has_port = false;
  if (text.starts_with('[')) {
    const size_t close = text.find(']');
    if (close == std::string_view::npos) return invalid(quoted + " has no closing bracket");
    host = text.substr(1, close - 1);
    const std::string_view rest = text.substr(close + 1);
    if (!rest.empty() && rest[0] != ':') return invalid(quoted + " is not an IP:PORT address");
    has_port = !rest.empty();
    if (has_port) port_text = rest.substr(1);
  } else if (const size_t colon = text.find(':');
             colon != std::string_view::npos &&
             text.find(':', colon + 1) == std::string_view::npos) {
    host = text.substr(0, colon);
    port_text = text.substr(colon + 1);
    has_port = true;
  }
  if (!is_numeric_ip(host))
    return invalid(quoted + " is not a numeric IP address such as 192.168.1.10 or " +
                   "192.168.1.10:2377; host names are not resolved");
  const uint16_t port = has_port ? whole_number<uint16_t>(port_text).value_or(0) : default_port;
  if (has_port && port == 0) return invalid(quoted + ": the port must be between 1 and 65535");
  return SocketAddress{std::string(host), port};
}

}  // namespace es
