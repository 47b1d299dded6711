#include "core/base/version_order.h"

#include <algorithm>
#include <array>

#include "core/base/ascii.h"

namespace es {

namespace {

constexpr size_t kMaxVersionTextBytes = 64;

bool starts_with_digit(std::string_view text) {
  return !text.empty() && text.front() >= '0' && text.front() <= '9';
}

// Returns the epoch, the upstream version and the revision. A missing one is empty.
std::array<std::string_view, 3> version_components(std::string_view text) {
  std::string_view epoch;
  if (const size_t colon = text.find(':'); colon != text.npos) {
    epoch = text.substr(0, colon);
    text.remove_prefix(colon + 1);
  }
  const size_t hyphen = text.rfind('-');
  if (hyphen == text.npos) return {epoch, text, {}};
  return {epoch, text.substr(0, hyphen), text.substr(hyphen + 1)};
}

// Removes the first character, and returns its rank. A digit and the end stay, and have the rank 0.
int take_version_character(std::string_view& text) {
  if (text.empty() || starts_with_digit(text)) return 0;
  const char c = text.front();
  text.remove_prefix(1);
  if (c == '~') return -1;
  return static_cast<unsigned char>(c) + (is_alphanumeric(c) ? 0 : 256);
}

// Removes the first digits, and returns them without leading zeros. They may not fit any integer.
std::string_view take_version_number(std::string_view& text) {
  while (text.starts_with('0')) text.remove_prefix(1);
  const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789"));
  text.remove_prefix(digits.size());
  return digits;
}

std::weak_ordering compare_version_components(std::string_view one, std::string_view other) {
  while (!one.empty() || !other.empty()) {
    const int rank = take_version_character(one);
    const int other_rank = take_version_character(other);
    if (rank != other_rank) return rank <=> other_rank;
    if (rank != 0) continue;
    const std::string_view number = take_version_number(one);
    const std::string_view other_number = take_version_number(other);
    if (number.size() != other_number.size()) return number.size() <=> other_number.size();
    if (number != other_number) return number.compare(other_number) <=> 0;
  }
  return std::weak_ordering::equivalent;
}

}  // namespace

bool is_version(std::string_view text) {
  const auto is_allowed = [](char c) {
    return is_alphanumeric(c) || std::string_view(".+~-:").find(c) != std::string_view::npos;
  };
  return text.size() <= kMaxVersionTextBytes && starts_with_digit(text) &&
         std::ranges::all_of(text, is_allowed);
}

std::weak_ordering compare_versions(std::string_view one, std::string_view other) {
  const auto ones = version_components(one);
  const auto others = version_components(other);
  for (size_t i = 0; i < ones.size(); ++i) {
    const std::weak_ordering order = compare_version_components(ones[i], others[i]);
    if (std::is_neq(order)) return order;
  }
  return std::weak_ordering::equivalent;
}

}  // namespace es
