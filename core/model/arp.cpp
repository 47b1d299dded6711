#include "core/model/arp.h"

#include "core/base/big_endian.h"
#include "core/base/text.h"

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
  std::string text = hex_text(mac >> 40, 2);
  for (int shift = 32; shift >= 0; shift -= 8) text += ':' + hex_text(mac >> shift, 2);
  return text;
}

}  // namespace es
