#pragma once
// ICMP echo messages (RFC 792), as a raw socket sends and receives them.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/big_endian.h"

namespace es::dataplane {

constexpr size_t kIpv4HeaderBytes = 20;  // without options
// The ICMP header and a cookie, which marks the replies to our requests.
constexpr size_t kMinEchoBytes = 16;

// Returns a request without an IP header, padded to `bytes`.
inline std::string echo_request(uint16_t identifier, uint64_t cookie, size_t bytes) {
  constexpr uint64_t kTypeAndCode = 8 << 8;
  uint64_t sum = kTypeAndCode + identifier;  // RFC 1071; the padding adds nothing
  for (uint64_t rest = cookie; rest != 0; rest >>= 16) sum += rest & 0xffff;
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >> 16);
  std::string request;
  append_big_endian(kTypeAndCode << 48 | (~sum & 0xffff) << 32 | uint64_t{identifier} << 16, 8,
                    request);
  append_big_endian(cookie, sizeof cookie, request);
  request.resize(std::max(bytes, kMinEchoBytes));
  return request;
}

// Returns the sender of an IPv4 packet with ICMP, if it is an echo reply with this cookie. The
// packet may be truncated.
inline std::optional<uint32_t> echo_reply_source(std::string_view packet, uint64_t cookie) {
  if (packet.empty()) return std::nullopt;
  const size_t header_bytes = size_t{4} * (static_cast<uint8_t>(packet[0]) & 0xfu);
  if (header_bytes < kIpv4HeaderBytes || packet.size() < header_bytes + kMinEchoBytes ||
      packet[header_bytes] != 0 || read_big_endian(packet.substr(header_bytes + 8, 8)) != cookie)
    return std::nullopt;
  return static_cast<uint32_t>(read_big_endian(packet.substr(12, 4)));
}

}  // namespace es::dataplane
