// Runs one of the steps that each byte of an image passes through, for per_byte.py.
//
// usage: bench_per_byte none|sha256|decompress|aes-gcm|chacha20-poly1305 FILE REPETITIONS

#include <cstdlib>
#include <string>
#include <string_view>

#include "core/base/assert.h"
#include "platform/linux/crypto/aead.h"
#include "platform/linux/crypto/sha256.h"
#include "platform/linux/layers/decompressor.h"
#include "platform/linux/os/file.h"

namespace es {
namespace {

constexpr size_t kMaxFileBytes = 256 << 20;
constexpr size_t kRecordBytes = 4096;  // of TLS between nodes

void encrypt(crypto::Cipher cipher, std::string_view bytes) {
  const auto aead = crypto::Aead::make(cipher, std::string(key_size(cipher), 'k')).value();
  for (size_t at = 0; at < bytes.size(); at += kRecordBytes)
    aead.seal_with({}, bytes.substr(at, kRecordBytes), "");
}

void run(std::string_view step, const std::string& bytes) {
  if (step == "sha256") {
    crypto::sha256(bytes);
  } else if (step == "decompress") {
    layers::StringSource source(bytes);
    layers::Decompressor decompressor(source);
    ES_ASSERT(skip_all(decompressor).ok());
  } else if (step == "aes-gcm") {
    encrypt(crypto::Cipher::kAes128Gcm, bytes);
  } else if (step == "chacha20-poly1305") {
    encrypt(crypto::Cipher::kChaCha20Poly1305, bytes);
  } else {
    ES_ASSERT(step == "none");
  }
}

}  // namespace
}  // namespace es

int main(int count, char** arguments) {
  ES_ASSERT(count == 4);
  const std::string bytes = es::os::read_file(arguments[2], es::kMaxFileBytes).value();
  for (long left = std::strtol(arguments[3], nullptr, 10); left > 0; --left)
    es::run(arguments[1], bytes);
}
