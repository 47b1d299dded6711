#include "core/model/arp.h"

#include "core/base/big_endian.h"

namespace es {

namespace {

// Hardware type 1, protocol type 0x0800, and the lengths of their addresses.
constexpr uint64_t kArpHeader = 0x0001'0800'06'04;
constexpr uint64_t kArpRequest = 1;
constexpr uint64_t kArpReply = 2;

}  // namespace

std::string encode_arp(const ArpPacket& packet) {
  std::string bytes;
  append_big_endian(kArpHeader, 6, bytes);
  append_big_endian(packet.is_request ? kArpRequest : kArpReply, 2, bytes);
  append_big_endian(packet.sender_mac, 6, bytes);
  append_big_endian(packet.sender_ip, 4, bytes);
  append_big_endian(packet.target_mac, 6, bytes);
  append_big_endian(packet.target_ip, 4, bytes);
  return bytes;
}

std::optional<ArpPacket> parse_arp(std::string_view bytes) {
  if (bytes.size() < kArpPacketBytes) return std::nullopt;
  const auto take = [&bytes](size_t size) {
    const uint64_t number = read_big_endian(bytes.substr(0, size));
    bytes.remove_prefix(size);
    return number;
  };
  if (take(6) != kArpHeader) return std::nullopt;
  const uint64_t operation = take(2);
  if (operation != kArpRequest && operation != kArpReply) return std::nullopt;
  ArpPacket packet;
  packet.is_request = operation == kArpRequest;
  packet.sender_mac = take(6);
  packet.sender_ip = static_cast<uint32_t>(take(4));
  packet.target_mac = take(6);
  packet.target_ip = static_cast<uint32_t>(take(4));
  return packet;
}

std::string mac_text(uint64_t mac) {
  std::string text;
  for (int shift = 44; shift >= 0; shift -= 4) {
    text += "0123456789abcdef"[(mac >> shift) & 15];
    if (shift % 8 == 0 && shift > 0) text += ':';
  }
  return text;
}

}  // namespace es
