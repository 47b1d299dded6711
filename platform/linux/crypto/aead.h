#pragma once
// Aead: authenticated encryption with associated data (RFC 5116). It uses ChaCha20-Poly1305 (RFC
// 8439) for data on disk, because Raspberry Pis before the 5 have no AES instructions, and
// AES-128-GCM for gossip, like Docker Swarm. Use each object from one thread at a time.

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "core/base/result.h"

namespace es::crypto {

enum class Cipher : uint8_t { kChaCha20Poly1305, kAes128Gcm };

constexpr size_t key_size(Cipher cipher) { return cipher == Cipher::kChaCha20Poly1305 ? 32 : 16; }

constexpr size_t kNonceSize = 12;
constexpr size_t kTagSize = 16;
constexpr size_t kSealOverhead = kNonceSize + kTagSize;

constexpr std::string_view kWrappedKeyPurpose = "key";

// Never use a nonce twice with one key: two messages with the same nonce reveal their difference,
// and with GCM also the key of the tag.
using Nonce = std::array<uint8_t, kNonceSize>;

class Aead {
 public:
  // Errors: kInvalid for a key of a wrong size.
  static Result<Aead> make(Cipher cipher, std::string_view key);
  ~Aead();
  Aead(Aead&&) noexcept;
  Aead& operator=(Aead&&) noexcept;

  // Returns a key of the same cipher for each `salt` and `purpose` (HKDF-SHA256, RFC 5869).
  Aead derive(std::string_view salt, std::string_view purpose) const;

  // Returns nonce, ciphertext and tag. The nonce is random, which is safe for 2^32 messages per key
  // (NIST SP 800-38D §8.3).
  std::string seal(std::string_view plain, std::string_view associated) const;
  // Returns nonce, ciphertext and tag, for a caller that counts its own nonces.
  std::string seal_with(const Nonce& nonce, std::string_view plain,
                        std::string_view associated) const;
  // Errors: kCorrupt (other key, other associated data, or the message was changed). Returns no
  // plaintext in this case.
  Result<std::string> open(std::string_view sealed, std::string_view associated) const;
  // Like open(), for a caller that knows the nonce. Pre: there is a tag.
  Result<std::string> open_with(const Nonce& nonce, std::string_view text_and_tag,
                                std::string_view associated) const;

  // Returns the key of `other`, sealed with this one and kWrappedKeyPurpose. Pre: same cipher.
  std::string wrap(const Aead& other) const;
  // The inverse of wrap(). Errors: kCorrupt, kInvalid.
  Result<Aead> unwrap(std::string_view sealed) const;

 private:
  struct State;
  explicit Aead(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

}  // namespace es::crypto
