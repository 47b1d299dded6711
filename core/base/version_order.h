#pragma once
// The order of versions, which is that of dpkg: see deb-version(7).

#include <compare>
#include <string_view>

namespace es {

// Whether `text` has at most 64 bytes, begins with a digit, and has only letters, digits and ".+~-:".
bool is_version(std::string_view text);

// 1.2~rc1 < 1.2 < 1.2+1 < 1.10, and 1.02 is equivalent to 1.2. Any texts can be compared.
std::weak_ordering compare_versions(std::string_view one, std::string_view other);

inline bool is_older_version(std::string_view one, std::string_view other) {
  return std::is_lt(compare_versions(one, other));
}

}  // namespace es
