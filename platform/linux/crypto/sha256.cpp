#include "platform/linux/crypto/sha256.h"

#ifdef ES_CLIENT
#include "platform/linux/crypto/mbedtls.h"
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
// The client has no OpenSSL. A hash uses no global state, so it needs no PsaGuard.
struct Sha256::State {
  psa_hash_operation_t native = psa_hash_operation_init();
  ~State() { psa_hash_abort(&native); }

  bool start() {
    start_psa();
    return psa_hash_setup(&native, PSA_ALG_SHA_256) == PSA_SUCCESS;
  }
  bool add(const uint8_t* bytes, size_t size) {
    return psa_hash_update(&native, bytes, size) == PSA_SUCCESS;
  }
  bool finish(Digest& digest) {
    size_t size = 0;
    return psa_hash_finish(&native, digest.data(), digest.size(), &size) == PSA_SUCCESS;
  }
};
#else
#ifndef ES_SYSTEM_LIBRARIES
// toolchains/third_party/vector_chachapoly.c declares internal functions of the library by hand.
static_assert(OPENSSL_VERSION_MAJOR == 3 && OPENSSL_VERSION_MINOR == 5,
              "compare those declarations with this version of OpenSSL, and then change this line");
#endif

// OpenSSL selects the fastest code for the processor when the program starts
// (docs/internals/design/code.md#speed-and-size).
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
