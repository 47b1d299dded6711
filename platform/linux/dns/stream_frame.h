#pragma once
// DNS over TCP: the size of each message stands before it, in two bytes. RFC 1035 §4.2.2

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace es::dns {

// `message`: at most kMaxStreamMessage bytes.
inline std::string framed(std::string_view message) {
  std::string frame{static_cast<char>(message.size() >> 8), static_cast<char>(message.size())};
  return frame.append(message);
}

// Takes the first message out of `received`. Returns nothing until it is whole.
inline std::optional<std::string> take_framed(std::string& received) {
  constexpr size_t kSizeBytes = 2;
  if (received.size() < kSizeBytes) return std::nullopt;
  const auto byte = [&](size_t at) { return static_cast<uint8_t>(received[at]); };
  const size_t size = static_cast<size_t>(byte(0)) << 8 | byte(1);
  if (received.size() < kSizeBytes + size) return std::nullopt;
  std::string message = received.substr(kSizeBytes, size);
  received.erase(0, kSizeBytes + size);
  return message;
}

}  // namespace es::dns
