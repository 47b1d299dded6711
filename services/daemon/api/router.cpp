#include "services/daemon/api/router.h"

#include "core/base/text.h"

namespace es::daemon::api {

Result<std::string_view> without_version(std::string_view path) {
  const std::string_view first = path.substr(0, path.find('/', 1));
  const size_t dot = first.find('.');
  if (!first.starts_with("/v") || dot == std::string_view::npos) return path;
  const int major = whole_number<int>(first.substr(2, dot - 2)).value_or(-1);
  const int minor = whole_number<int>(first.substr(dot + 1)).value_or(-1);
  if (major < 0 || minor < 0) return not_found("page not found");
  const std::string subject = "client version " + std::string(first.substr(2));
  if (major < 1 || (major == 1 && minor < kMinApiMinor))
    return invalid(subject + " is too old. Minimum supported API version is " +
                   std::string(kMinApiVersion) + ", please upgrade your client to a newer version");
  if (major > 1 || minor > kApiMinor)
    return invalid(subject + " is too new. Maximum supported API version is " +
                   std::string(kApiVersion));
  path.remove_prefix(first.size());
  return path;
}

std::optional<std::vector<std::string>> match(std::string_view pattern, std::string_view path) {
  std::vector<std::string> arguments;
  while (!pattern.empty()) {
    const size_t brace = pattern.find('{');
    const std::string_view literal = pattern.substr(0, brace);
    if (!path.starts_with(literal)) return std::nullopt;
    path.remove_prefix(literal.size());
    if (brace == std::string_view::npos) break;
    const size_t close = pattern.find('}', brace);
    const bool is_many = close - brace > 1;
    pattern.remove_prefix(close + 1);
    // The rest of the pattern is literal. A name of several segments ends before the last
    // occurrence of the rest.
    const size_t end = is_many ? (pattern.empty() ? path.size() : path.rfind(pattern))
                               : std::min(path.find('/'), path.size());
    if (end == 0 || end == std::string_view::npos) return std::nullopt;
    arguments.emplace_back(path.substr(0, end));
    path.remove_prefix(end);
  }
  if (!path.empty()) return std::nullopt;
  return arguments;
}

}  // namespace es::daemon::api
