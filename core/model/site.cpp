#include "core/model/site.h"

#include <algorithm>

#include "core/base/ascii.h"

namespace es {

Status check_site_name(std::string_view name) {
  constexpr size_t kMaxSiteNameBytes = 64;
  const auto is_allowed = [](char c) {
    return is_alphanumeric(c) || c == '.' || c == '_' || c == '-';
  };
  if (name.empty() || name.size() > kMaxSiteNameBytes || !std::ranges::all_of(name, is_allowed))
    return invalid("the name of a site must have 1 to 64 letters, digits and . _ -");
  if (!is_alphanumeric(name.front()))
    return invalid("the name of a site must begin with a letter or a digit");
  return {};
}

}  // namespace es
