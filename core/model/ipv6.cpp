#include "core/model/ipv6.h"

#include <array>
#include <charconv>
#include <cstddef>

#include "core/base/big_endian.h"
#include "core/base/text.h"
#include "core/model/ipv4.h"

namespace es {

namespace {

constexpr size_t kAddressBytes = 16;
constexpr int kGroups = 8;
constexpr std::string_view kRangeSize = "/64";

// Returns the bytes of the groups on one side of "::". Each has up to four hexadecimal digits, and
// the end of the address may be a dotted quad (RFC 4291 §2.2).
std::optional<std::string> groups_of(std::string_view text, bool ends_address) {
  if (text.ends_with(':')) return std::nullopt;
  std::string bytes;
  while (!text.empty()) {
    const auto [group, rest] = cut_at(text, ':');
    if (const auto ipv4 = parse_ipv4(group); ipv4 && rest.empty() && ends_address)
      append_big_endian(*ipv4, sizeof *ipv4, bytes);
    else if (const auto number = whole_number<uint16_t>(group, 16); number && group.size() <= 4)
      append_big_endian(*number, sizeof *number, bytes);
    else
      return std::nullopt;
    text = rest;
  }
  return bytes;
}

}  // namespace

std::string ipv6_bytes(uint64_t prefix, uint32_t address) {
  std::string bytes;
  append_big_endian(prefix, sizeof prefix, bytes);
  append_big_endian(address, sizeof prefix, bytes);
  return bytes;
}

// RFC 5952 §4: the longest run of zero groups becomes "::", or the first one of equal length.
std::string ipv6_text(std::string_view bytes) {
  constexpr std::string_view kMappedIpv4("\0\0\0\0\0\0\0\0\0\0\xff\xff", 12);
  if (bytes.starts_with(kMappedIpv4))
    return "::ffff:" + ipv4_text(static_cast<uint32_t>(read_big_endian(bytes.substr(12))));
  const auto group_at = [&](int group) {
    return read_big_endian(bytes.substr(2 * static_cast<size_t>(group), 2));
  };
  int gap = 0;
  int gap_size = 1;  // a single zero group is not shortened
  for (int first = 0; first < kGroups; ++first) {
    int size = 0;
    while (first + size < kGroups && group_at(first + size) == 0) ++size;
    if (size > gap_size) {
      gap = first;
      gap_size = size;
    }
  }
  std::string text;
  for (int group = 0; group < kGroups; ++group) {
    if (gap_size > 1 && group == gap) {
      text += "::";
      group += gap_size - 1;
      continue;
    }
    if (!text.empty() && text.back() != ':') text += ':';
    std::array<char, 4> digits{};
    const auto end =
        std::to_chars(digits.data(), digits.data() + digits.size(), group_at(group), 16);
    text.append(digits.data(), end.ptr);
  }
  return text;
}

std::optional<std::string> parse_ipv6(std::string_view text) {
  const size_t gap = text.find("::");
  const auto head = groups_of(text.substr(0, gap), gap == text.npos);
  if (gap == text.npos) return head && head->size() == kAddressBytes ? head : std::nullopt;
  const auto tail = groups_of(text.substr(gap + 2), true);
  if (!head || !tail || head->size() + tail->size() >= kAddressBytes) return std::nullopt;
  return *head + std::string(kAddressBytes - head->size() - tail->size(), '\0') + *tail;
}

std::string ipv6_range_text(uint64_t prefix) {
  return ipv6_text(ipv6_bytes(prefix, 0)) + std::string(kRangeSize);
}

std::optional<uint64_t> parse_ipv6_range(std::string_view text) {
  if (!text.ends_with(kRangeSize)) return std::nullopt;
  const auto first = parse_ipv6(text.substr(0, text.size() - kRangeSize.size()));
  if (!first || read_big_endian(first->substr(8)) != 0) return std::nullopt;
  const uint64_t prefix = read_big_endian(std::string_view(*first).substr(0, 8));
  return prefix == 0 ? std::nullopt : std::optional(prefix);
}

}  // namespace es
