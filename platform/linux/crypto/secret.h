#pragma once
// Secret: bytes that are erased when their last owner is destroyed. It cannot be copied
// accidentally.

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "core/base/result.h"

namespace es::crypto {

class Secret {
 public:
  Secret() = default;
  explicit Secret(std::string_view bytes);
  explicit Secret(size_t size);  // filled with zeros
  Secret(Secret&& other) noexcept;
  Secret& operator=(Secret&& other) noexcept;
  ~Secret();

  // Valid until this object is destroyed or assigned.
  std::string_view view() const { return {bytes_.get(), size_}; }
  char* data() { return bytes_.get(); }
  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  // Erases the bytes after the first `size`. Pre: size <= size().
  void truncate(size_t size);

 private:
  std::unique_ptr<char[]> bytes_;
  size_t size_ = 0;
};

// Reads a whole file. Errors: kNotFound, kIo, kLimit if it is larger than `max_bytes`.
Result<Secret> read_secret(const std::string& path, size_t max_bytes);

// Erases memory; the compiler does not optimize this call away.
void wipe_memory(void* at, size_t size);

}  // namespace es::crypto
