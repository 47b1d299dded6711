#pragma once
// DNS over TCP: each message has a length prefix of two bytes. RFC 1035 §4.2.2

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace es::dns {

// `message`: at most kMaxTcpBytes bytes.
inline std::string framed(std::string_view message) {
  std::string frame{static_cast<char>(message.size() >> 8), static_cast<char>(message.size())};
  return frame.append(message);
}

// Takes the first message out of `received`. Returns nothing until it is complete.
inline std::optional<std::string> take_framed(std::string& received) {
  constexpr size_t kLengthBytes = 2;
  if (received.size() < kLengthBytes) return std::nullopt;
  const auto byte = [&](size_t at) { return static_cast<uint8_t>(received[at]); };
  const size_t size = static_cast<size_t>(byte(0)) << 8 | byte(1);
  if (received.size() < kLengthBytes + size) return std::nullopt;
  std::string message = received.substr(kLengthBytes, size);
  received.erase(0, kLengthBytes + size);
  return message;
}

}  // namespace es::dns
