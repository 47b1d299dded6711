#pragma once
// Writes DNS queries, and reads what responses say.

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/dns/message.h"

namespace es::dns {

inline std::string number(uint16_t value) {
  return {static_cast<char>(value >> 8), static_cast<char>(value)};
}

inline std::string encoded_name(std::string_view name) {
  std::string bytes;
  while (!name.empty()) {
    const std::string_view label = name.substr(0, name.find('.'));
    bytes += static_cast<char>(label.size());
    bytes += label;
    name.remove_prefix(std::min(name.size(), label.size() + 1));
  }
  return bytes + '\0';
}

// With the ID 0x1234 and the RD bit.
inline std::string query(std::string_view name, uint16_t type = 1, uint16_t qclass = 1) {
  return std::string("\x12\x34\x01\0\0\1\0\0\0\0\0\0", 12) + encoded_name(name) + number(type) +
         number(qclass);
}

// `size`: the client's UDP payload size.
inline std::string edns_query(std::string_view name, uint16_t size) {
  std::string bytes = query(name);
  bytes[11] = 1;
  return bytes + '\0' + number(41) + number(size) + std::string(6, '\0');
}

inline int rcode_of(std::string_view response) { return response[3] & 0xf; }
inline size_t answer_count(std::string_view response) { return u16_at(response, 6); }
inline bool is_truncated(std::string_view response) { return (response[2] & 2) != 0; }

}  // namespace es::dns
