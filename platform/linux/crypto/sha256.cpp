#include "platform/linux/crypto/sha256.h"

#ifdef ES_CLIENT
#include <mbedtls/sha256.h>
#else
// The replacement of these functions, EVP, would link most of the library.
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/opensslv.h>
#include <openssl/sha.h>
#endif

#include <algorithm>
#include <cstring>

#include "core/base/assert.h"
#include "core/base/text.h"

namespace es::crypto {

#ifdef ES_CLIENT
// Debian has OpenSSL's compiled code only for Linux.
struct Sha256::State {
  mbedtls_sha256_context native{};
  ~State() { mbedtls_sha256_free(&native); }

  bool start() { return mbedtls_sha256_starts(&native, 0) == 0; }
  bool add(const uint8_t* bytes, size_t size) {
    return mbedtls_sha256_update(&native, bytes, size) == 0;
  }
  bool finish(Digest& digest) { return mbedtls_sha256_finish(&native, digest.data()) == 0; }
};
#else
// toolchains/third_party/vector_chachapoly.c declares internal functions of the library by hand.
static_assert(OPENSSL_VERSION_MAJOR == 3 && OPENSSL_VERSION_MINOR == 5,
              "compare those declarations with this version of OpenSSL, and then change this line");

// OpenSSL selects the fastest code for the processor when the program starts (decision 0043).
struct Sha256::State {
  SHA256_CTX native;
  ~State() { explicit_bzero(&native, sizeof native); }  // it may hold the end of a secret

  bool start() { return SHA256_Init(&native) == 1; }
  bool add(const uint8_t* bytes, size_t size) { return SHA256_Update(&native, bytes, size) == 1; }
  bool finish(Digest& digest) { return SHA256_Final(digest.data(), &native) == 1; }
};
#endif

Sha256::Sha256() : state_(std::make_unique<State>()) { ES_ASSERT(state_->start()); }

Sha256::~Sha256() = default;
Sha256::Sha256(Sha256&&) noexcept = default;
Sha256& Sha256::operator=(Sha256&&) noexcept = default;

void Sha256::add(std::string_view bytes) {
  ES_ASSERT(state_->add(reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size()));
}

Digest Sha256::finish() {
  Digest digest;
  ES_ASSERT(state_->finish(digest));
  return digest;
}

Digest sha256(std::string_view bytes) {
  Sha256 hash;
  hash.add(bytes);
  return hash.finish();
}

std::string to_hex(const Digest& digest) {
  std::string text;
  for (const uint8_t byte : digest) text += hex_text(byte, 2);
  return text;
}

std::optional<Digest> digest_from(std::string_view bytes) {
  Digest digest;
  if (bytes.size() != digest.size()) return std::nullopt;
  std::copy(bytes.begin(), bytes.end(), digest.begin());
  return digest;
}

}  // namespace es::crypto
