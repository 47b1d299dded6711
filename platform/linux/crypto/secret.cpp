#include "platform/linux/crypto/secret.h"

#include <mbedtls/platform_util.h>

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "platform/linux/os/file.h"

namespace es::crypto {

Secret::Secret(std::string_view bytes) : Secret(bytes.size()) {
  std::copy(bytes.begin(), bytes.end(), bytes_.get());
}

Secret::Secret(size_t size) : bytes_(std::make_unique<char[]>(size)), size_(size) {}

Secret::Secret(Secret&& other) noexcept
    : bytes_(std::move(other.bytes_)), size_(std::exchange(other.size_, 0)) {}

Secret& Secret::operator=(Secret&& other) noexcept {
  if (this == &other) return *this;
  wipe_memory(bytes_.get(), size_);
  bytes_ = std::move(other.bytes_);
  size_ = std::exchange(other.size_, 0);
  return *this;
}

Secret::~Secret() { wipe_memory(bytes_.get(), size_); }

void Secret::truncate(size_t size) {
  ES_ASSERT(size <= size_);
  wipe_memory(bytes_.get() + size, size_ - size);
  size_ = size;
}

Result<Secret> read_secret(const std::string& path, size_t max_bytes) {
  ES_TRY(std::string bytes, os::read_file(path, max_bytes));
  Secret secret{std::string_view(bytes)};
  wipe_memory(bytes.data(), bytes.size());
  return secret;
}

void wipe_memory(void* at, size_t size) {
  if (size > 0) mbedtls_platform_zeroize(at, size);
}

}  // namespace es::crypto
