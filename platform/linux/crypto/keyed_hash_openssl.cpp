#include "platform/linux/crypto/keyed_hash.h"

#include <algorithm>

#include "core/base/assert.h"

// OpenSSL's vector code (decision 0043). libcrypto.a installs no header for these.
extern "C" {
size_t Poly1305_ctx_size();
void Poly1305_Init(void* context, const void* key);
void Poly1305_Update(void* context, const void* input, size_t size);
void Poly1305_Final(void* context, unsigned char* tag);
}

namespace es::crypto {

KeyedHash keyed_hash(std::string_view key, std::string_view bytes) {
  alignas(16) unsigned char context[512];
  ES_ASSERT(key.size() == kHashKeyBytes && Poly1305_ctx_size() <= sizeof context);
  Poly1305_Init(context, key.data());
  if (!bytes.empty()) Poly1305_Update(context, bytes.data(), bytes.size());
  unsigned char tag[16];
  Poly1305_Final(context, tag);
  KeyedHash hash;
  std::copy_n(tag, hash.size(), hash.begin());
  return hash;
}

}  // namespace es::crypto
