#include "platform/linux/crypto/keyed_hash.h"

#include <algorithm>

#include "core/base/assert.h"

#ifdef ES_SYSTEM_LIBRARIES
#define OPENSSL_SUPPRESS_DEPRECATED  // for sha256.cpp, which may follow in the same unit
#include <openssl/evp.h>
#else
// OpenSSL's vector code (docs/internals/design/code.md#speed-and-size). libcrypto.a installs no
// header for these, and its public interface would link most of the library.
extern "C" {
size_t Poly1305_ctx_size();
void Poly1305_Init(void* context, const void* key);
void Poly1305_Update(void* context, const void* input, size_t size);
void Poly1305_Final(void* context, unsigned char* tag);
}
#endif

namespace es::crypto {

KeyedHash keyed_hash(std::string_view key, std::string_view bytes) {
  ES_ASSERT(key.size() == kHashKeyBytes);
  unsigned char tag[16];
#ifdef ES_SYSTEM_LIBRARIES
  ES_ASSERT(EVP_Q_mac(nullptr, "POLY1305", nullptr, nullptr, nullptr, key.data(), key.size(),
                      reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), tag,
                      sizeof tag, nullptr) != nullptr);
#else
  alignas(16) unsigned char context[512];
  ES_ASSERT(Poly1305_ctx_size() <= sizeof context);
  Poly1305_Init(context, key.data());
  if (!bytes.empty()) Poly1305_Update(context, bytes.data(), bytes.size());
  Poly1305_Final(context, tag);
#endif
  KeyedHash hash;
  std::copy_n(tag, hash.size(), hash.begin());
  return hash;
}

}  // namespace es::crypto
