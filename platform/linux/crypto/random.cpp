#include "platform/linux/crypto/random.h"

#include <sys/random.h>
#include <unistd.h>

#include <algorithm>

#include "core/base/assert.h"

namespace es::crypto {

void fill_random(void* out, size_t size) {
  constexpr size_t kMaxBytes = 256;  // of one call of getentropy(3)
  for (size_t at = 0; at < size; at += kMaxBytes)
    ES_ASSERT(getentropy(static_cast<char*>(out) + at, std::min(size - at, kMaxBytes)) == 0);
}

std::string random_bytes(size_t size) {
  std::string bytes(size, '\0');
  fill_random(bytes.data(), bytes.size());
  return bytes;
}

uint64_t OsRandom::next() {
  uint64_t value = 0;
  fill_random(&value, sizeof value);
  return value;
}

}  // namespace es::crypto
