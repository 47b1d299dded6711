#include "platform/linux/crypto/sha256.h"

// The replacement of these functions, EVP, would link most of the library.
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/opensslv.h>
#include <openssl/sha.h>

#include <algorithm>

#include "core/base/assert.h"
#include "core/base/text.h"

namespace es::crypto {

// toolchains/third_party/vector_chachapoly.c declares internal functions of the library by hand.
static_assert(OPENSSL_VERSION_MAJOR == 3 && OPENSSL_VERSION_MINOR == 5,
              "compare those declarations with this version of OpenSSL, and then change this line");

// OpenSSL selects the fastest code for the processor when the program starts (decision 0043).
struct Sha256::State {
  SHA256_CTX native;
  ~State() { explicit_bzero(&native, sizeof native); }  // it may hold the end of a secret
};

Sha256::Sha256() : state_(std::make_unique<State>()) {
  ES_ASSERT(SHA256_Init(&state_->native) == 1);
}

Sha256::~Sha256() = default;
Sha256::Sha256(Sha256&&) noexcept = default;
Sha256& Sha256::operator=(Sha256&&) noexcept = default;

void Sha256::add(std::string_view bytes) {
  ES_ASSERT(SHA256_Update(&state_->native, bytes.data(), bytes.size()) == 1);
}

Digest Sha256::finish() {
  Digest digest;
  ES_ASSERT(SHA256_Final(digest.data(), &state_->native) == 1);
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
