#include "services/shared/registry/url.h"

#include <algorithm>
#include <cstdlib>

#include "core/base/ascii.h"
#include "core/base/text.h"
#include "core/model/address.h"
#include "core/model/ipv4.h"
#include "services/shared/http/message.h"

namespace es::registry {

namespace {

bool is_host_name(std::string_view host) {
  const auto is_allowed = [](char c) {
    return is_alphanumeric(c) || c == '.' || c == '-' || c == '_';
  };
  return !host.empty() && host[0] != '.' && host.size() <= 253 &&
         std::ranges::all_of(host, is_allowed);
}

bool read_host(std::string_view text, Url& url) {
  if (const size_t colon = text.rfind(':'); colon != text.npos && !text.ends_with(']')) {
    url.port = whole_number<uint16_t>(text.substr(colon + 1)).value_or(0);
    if (url.port == 0) return false;
    text = text.substr(0, colon);
  }
  const bool has_brackets = text.starts_with('[') && text.ends_with(']');
  url.host = lowered(has_brackets ? text.substr(1, text.size() - 2) : text);
  return has_brackets ? is_numeric_ip(url.host) : is_host_name(url.host);
}

std::string variable_in_any_case(const char* name) {
  const char* value = std::getenv(name);
  if (value == nullptr || *value == 0) value = std::getenv(lowered(name).c_str());
  return value == nullptr ? "" : value;
}

}  // namespace

Result<Url> Url::parse(std::string_view text) {
  const Error wrong = invalid("a URL must have the form http[s]://HOST[:PORT][/PATH]");
  Url url;
  url.is_secure = text.starts_with("https://");
  if (!url.is_secure && !text.starts_with("http://")) return wrong;
  if (std::ranges::any_of(text, [](unsigned char c) { return c <= ' ' || c > '~'; })) return wrong;
  url.port = url.is_secure ? 443 : 80;
  text = cut_at(text.substr(text.find("//") + 2), '#').first;
  std::string_view host = text.substr(0, text.find_first_of("/?"));
  text.remove_prefix(host.size());
  url.target = (text.starts_with('/') ? "" : "/") + std::string(text);
  if (const size_t at = host.rfind('@'); at != host.npos) {
    ES_TRY(url.user_info, http::percent_decode(host.substr(0, at), false));
    host.remove_prefix(at + 1);
  }
  return read_host(host, url) ? Result<Url>(url) : wrong;
}

Result<Url> Url::resolve(std::string_view location) const {
  const std::string text(location);
  if (text.starts_with("//")) return parse((is_secure ? "https:" : "http:") + text);
  if (text.starts_with('/')) return parse(origin() + text);
  if (text.find(':') < text.find_first_of("/?")) return parse(text);
  return parse(origin() + target.substr(0, target.rfind('/', target.find('?')) + 1) + text);
}

std::string Url::authority() const {
  const std::string whole = SocketAddress{host, port}.to_string();
  return port == (is_secure ? 443 : 80) ? whole.substr(0, whole.rfind(':')) : whole;
}

std::string Url::origin() const { return (is_secure ? "https://" : "http://") + authority(); }

bool Url::is_loopback() const {
  return host == "localhost" || host == "::1" || is_host_in(*this, "127.0.0.0/8");
}

bool is_host_in(const Url& url, std::string_view pattern) {
  const auto range = parse_subnet(pattern);
  const auto address = parse_ipv4(url.host);
  if (range && address) return range->contains(*address);
  return pattern == "*" || equal_ignoring_case(pattern, url.host) ||
         equal_ignoring_case(pattern, SocketAddress{url.host, url.port}.to_string());
}

Proxies Proxies::from_environment() {
  return {variable_in_any_case("HTTP_PROXY"), variable_in_any_case("HTTPS_PROXY"),
          variable_in_any_case("NO_PROXY")};
}

Result<std::optional<Url>> Proxies::proxy_for(const Url& url) const {
  const std::string& proxy = url.is_secure ? https : http;
  const bool is_excluded =
      std::ranges::any_of(split_nonempty(no_proxy, ','), [&](std::string_view one) {
        one = trimmed(one);
        const std::string domain =
            lowered(one.substr(std::min(one.find_first_not_of("*."), one.size())));
        return is_host_in(url, one) || url.host.ends_with("." + domain);
      });
  if (proxy.empty() || is_excluded || url.is_loopback()) return std::optional<Url>();
  auto found = Url::parse((proxy.find("://") == proxy.npos ? "http://" : "") + proxy);
  if (!found.ok()) return invalid("the daemon's proxy setting is wrong: " + found.error().message);
  return std::optional(std::move(*found));
}

}  // namespace es::registry
