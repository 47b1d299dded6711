#pragma once
// ARP packets for IPv4 over Ethernet (RFC 826), without the Ethernet header.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace es {

constexpr size_t kArpPacketBytes = 28;
constexpr uint32_t kArpSenderIpOffset = 14;
constexpr uint32_t kArpTargetIpOffset = 24;

// A MAC address is in the lower 48 bits of its number, with its first byte highest.
struct ArpPacket {
  bool is_request = true;
  uint64_t sender_mac = 0;
  uint32_t sender_ip = 0;  // 0 in a probe (RFC 5227 §2.1.1)
  uint64_t target_mac = 0;
  uint32_t target_ip = 0;  // equals sender_ip in an announcement (RFC 5227 §2.3)
};

std::string encode_arp(const ArpPacket& packet);
// Ignores padding. Returns nothing unless `bytes` are a request or a reply for IPv4 over Ethernet.
std::optional<ArpPacket> parse_arp(std::string_view bytes);

std::string mac_text(uint64_t mac);  // "02:00:0a:58:00:fe"

}  // namespace es
