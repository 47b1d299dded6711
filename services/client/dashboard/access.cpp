#include "services/client/dashboard/access.h"

#include "core/base/ascii.h"
#include "core/base/text.h"
#include "core/identity/constant_time.h"
#include "core/model/address.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/crypto/sha256.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/text_file.h"

namespace es::client {

namespace {

constexpr size_t kDashboardTokenDigits = 32;  // 128 bits

// An attacker can make a name of their own resolve to this address (DNS rebinding), but cannot do
// that with these. The port is not checked, because a tunnel may change it.
bool is_own_host(std::string_view host, const std::string& hostname) {
  if (SocketAddress::parse(host, 80).ok()) return true;
  const std::string name = lowered(cut_at(host, ':').first);
  const std::string own = lowered(hostname);
  return name == "localhost" || (!own.empty() && (name == own || name == own + ".local"));
}

}  // namespace

Result<std::string_view> DashboardAccess::check(const http::Request& request) const {
  const std::string_view host = http::find_header(request.headers, "Host").value_or("");
  if (!is_own_host(host, hostname))
    return Error{Errc::kUnauthorized, "unknown host name; use the IP address of the dashboard"};
  const auto origin = http::find_header(request.headers, "Origin");
  if (origin && *origin != "http://" + std::string(host))
    return Error{Errc::kUnauthorized, "other web pages may not use the dashboard"};
  const std::string_view path = request.target.path;
  const std::string_view first = path.substr(0, path.find('/', 1));
  if (!identity::constant_time_equal(first, "/" + token))
    return Error{Errc::kUnauthorized,
                 "wrong token; open the address that `edgeswarm dashboard` has printed"};
  return path.substr(first.size());
}

Result<std::string> dashboard_token(const std::string& path) {
  if (path.empty() || !os::exists(path)) {
    crypto::Digest random;
    crypto::fill_random(random.data(), random.size());
    const std::string token = crypto::to_hex(random).substr(0, kDashboardTokenDigits);
    if (!path.empty()) ES_CHECK(os::create_file(path, token + "\n", 0600));
    return token;
  }
  ES_TRY(const std::string text, os::read_text_file(path, 1'024));
  const std::string token(trimmed(text));
  if (token.size() < kDashboardTokenDigits || http::percent_encode(token) != token)
    return invalid(path + ": a token has at least " + std::to_string(kDashboardTokenDigits) +
                   " letters and digits; remove the file to get a new one");
  return token;
}

}  // namespace es::client
