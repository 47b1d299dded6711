#pragma once
// Numbers in network byte order: the most significant byte comes first.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace es {

// Appends the lowest `size` bytes of `number`. Pre: 1 <= size <= 8.
inline void append_big_endian(uint64_t number, size_t size, std::string& bytes) {
  while (size-- > 0) bytes.push_back(static_cast<char>(number >> (8 * size)));
}

// Pre: at most 8 bytes.
inline uint64_t read_big_endian(std::string_view bytes) {
  uint64_t number = 0;
  for (const char byte : bytes) number = number << 8 | static_cast<uint8_t>(byte);
  return number;
}

}  // namespace es
