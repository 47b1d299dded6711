#pragma once
// The first segment of a TCP connection and its answer (RFC 9293 §3.1), as a raw socket sends and
// receives them.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/big_endian.h"
#include "platform/linux/dataplane/icmp_echo.h"

namespace es::dataplane {

constexpr size_t kTcpHeaderBytes = 20;  // without options

// Returns a SYN without an IP header. The checksum covers the IPv4 addresses `from` and `to`.
inline std::string tcp_syn(uint32_t from, uint16_t from_port, uint32_t to, uint16_t to_port,
                           uint32_t sequence) {
  constexpr uint64_t kProtocol = 6;
  constexpr uint64_t kOffsetAndFlags = 0x5002;
  uint64_t sum =
      kProtocol + kTcpHeaderBytes + from + to + from_port + to_port + sequence + kOffsetAndFlags;
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >> 16);  // RFC 1071
  std::string segment;
  append_big_endian(uint64_t{from_port} << 48 | uint64_t{to_port} << 32 | sequence, 8, segment);
  append_big_endian(kOffsetAndFlags << 16, 8, segment);
  append_big_endian((~sum & 0xffff) << 16, 4, segment);
  return segment;
}

// Returns the sender of an IPv4 packet with TCP, if it acknowledges the SYN with this sequence
// number, as a reset does. The packet may be truncated.
inline std::optional<uint32_t> syn_reply_source(std::string_view packet, uint32_t sequence) {
  if (packet.empty()) return std::nullopt;
  const size_t header_bytes = size_t{4} * (static_cast<uint8_t>(packet[0]) & 0xfu);
  if (header_bytes < kIpv4HeaderBytes || packet.size() < header_bytes + kTcpHeaderBytes ||
      read_big_endian(packet.substr(header_bytes + 8, 4)) != sequence + 1)
    return std::nullopt;
  return static_cast<uint32_t>(read_big_endian(packet.substr(12, 4)));
}

}  // namespace es::dataplane
