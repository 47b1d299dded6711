#pragma once
// Trims, splits and joins strings, and converts between numbers and digits. Returned views point into the argument.

#include <charconv>
#include <cstdint>
#include <optional>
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

// Returns nothing unless all of the text is one number in the range of the type. Only a signed type
// accepts '-'; none accepts '+', white space or a prefix such as "0x".
template <class Integer>
std::optional<Integer> whole_number(std::string_view text, int base = 10) {
  Integer number = 0;
  const auto [end, code] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  if (code != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

// Returns the number at the start of the text, or 0 if there is none in the range of the type.
template <class Integer>
Integer leading_number(std::string_view text, int base = 10) {
  Integer number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number, base);
  return number;
}

// Returns the lowest `digits` (1..16) hexadecimal digits of the number, in lower case.
std::string hex_text(uint64_t number, int digits);

struct KeyValue {
  std::string key;
  std::string value;
  bool has_value = false;  // the text has a '='
};
// Splits "KEY=VALUE" at the first '='.
KeyValue split_key_value(std::string_view text);

}  // namespace es
