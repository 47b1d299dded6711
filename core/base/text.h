#pragma once
// Trims, splits and joins strings. Returned views point into the argument.

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace es {

// Removes ASCII white space from both ends.
std::string_view trimmed(std::string_view text);

// Returns the non-empty parts between the separators.
std::vector<std::string_view> split_nonempty(std::string_view text, char separator);

// Returns the parts before and after the first separator, like Go's strings.Cut. Without a
// separator, the second part is empty.
std::pair<std::string_view, std::string_view> cut_at(std::string_view text, char separator);

std::string joined_with(const std::vector<std::string>& texts, std::string_view separator);

struct KeyValue {
  std::string key;
  std::string value;
  bool has_value = false;  // the text has a '='
};
// Splits "KEY=VALUE" at the first '='.
KeyValue split_key_value(std::string_view text);

}  // namespace es
