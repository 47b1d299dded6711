#include "core/model/ipv4.h"

#include "core/base/text.h"

namespace es {

std::string ipv4_text(uint32_t address) {
  std::string text;
  for (int shift = 24; shift >= 0; shift -= 8) {
    if (!text.empty()) text += '.';
    text += std::to_string(address >> shift & 0xff);
  }
  return text;
}

std::optional<uint32_t> parse_ipv4(std::string_view text) {
  uint32_t address = 0;
  for (int part = 0; part < 4; ++part) {
    const auto [first, rest] = cut_at(text, '.');
    const std::string_view digits = part < 3 ? first : text;
    const auto byte = whole_number<uint8_t>(digits);
    // A leading zero is refused, because 010 is 8 to some parsers and 10 to others.
    if (!byte || (digits.size() > 1 && digits[0] == '0')) return std::nullopt;
    address = address << 8 | *byte;
    text = rest;
  }
  return address;
}

std::optional<Subnet> parse_subnet(std::string_view text) {
  const auto [start, bits] = cut_at(text, '/');
  const auto address = parse_ipv4(start);
  const auto prefix_bits = whole_number<uint32_t>(bits);
  if (!address || !prefix_bits || *prefix_bits > 32) return std::nullopt;
  const Subnet subnet = Subnet::around(*address, *prefix_bits);
  return subnet.address == *address ? std::optional(subnet) : std::nullopt;
}

std::string Subnet::to_string() const {
  return ipv4_text(address) + "/" + std::to_string(prefix_bits);
}

}  // namespace es
