#pragma once
// Buffers that the caller is about to fill. Zeroing them first costs as much as a copy.

#include <cstddef>
#include <string>

namespace es {

// The bytes beyond the former size have no defined value.
inline void resize_unset(std::string& bytes, size_t size_bytes) {
  bytes.resize_and_overwrite(size_bytes, [size_bytes](char*, size_t) { return size_bytes; });
}

inline std::string unset_bytes(size_t size_bytes) {
  std::string bytes;
  resize_unset(bytes, size_bytes);
  return bytes;
}

}  // namespace es
