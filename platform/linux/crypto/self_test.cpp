#include "platform/linux/crypto/self_test.h"

#include <numeric>
#include <string>

#include "platform/linux/crypto/aead.h"
#include "platform/linux/crypto/sha256.h"

namespace es::crypto {

namespace {

// FIPS 180-2, appendix B.2
bool sha256_works() {
  return to_hex(sha256("abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq")) ==
         "248d6a61d20638b8e5c026930c3e6039a33ce45964ff2167f6ecedd419db06c1";
}

// RFC 8439 §2.8.2. The tag covers the ciphertext.
bool chacha20_poly1305_works() {
  std::string key(32, '\0');
  std::iota(key.begin(), key.end(), static_cast<char>(0x80));
  const std::string sealed =
      Aead::make(Cipher::kChaCha20Poly1305, key)
          ->seal_with({0x07, 0, 0, 0, 0x40, 0x41, 0x42, 0x43, 0x44, 0x45, 0x46, 0x47},
                      "Ladies and Gentlemen of the class of '99: If I could offer you only one tip "
                      "for the future, "
                      "sunscreen would be it.",
                      "\x50\x51\x52\x53\xc0\xc1\xc2\xc3\xc4\xc5\xc6\xc7");
  return sealed.ends_with("\x1a\xe1\x0b\x59\x4f\x09\xe2\x6a\x7e\x90\x2e\xcb\xd0\x60\x06\x91");
}

}  // namespace

Status run_self_test() {
  const bool has_hash = sha256_works();
  if (has_hash && chacha20_poly1305_works()) return {};
  return corrupt(std::string(has_hash ? "ChaCha20-Poly1305" : "SHA-256") +
                 " gives wrong results on this processor; please report that, with /proc/cpuinfo");
}

}  // namespace es::crypto
