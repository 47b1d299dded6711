#pragma once
// Hybrid Public Key Encryption (RFC 9180) of single messages, in the base mode, with DHKEM(P-256,
// HKDF-SHA256), HKDF-SHA256 and ChaCha20-Poly1305. It does not authenticate the sender.
// A private key is a scalar of 32 bytes, and a public key is an uncompressed point (§7.1).

#include <string>
#include <string_view>

#include "core/base/result.h"

namespace es::crypto::hpke {

std::string generate_private_key();
// Errors: kInvalid if that is no private key.
Result<std::string> public_key_of(std::string_view private_key);
// Returns true for a point on the curve.
bool is_public_key(std::string_view bytes);

// A message opens only with the values with which it was sealed.
struct Binding {
  std::string_view info;
  std::string_view associated = {};
};

// Returns the encapsulated key, followed by the ciphertext: 81 bytes more than `plain`. Only a test
// may choose `ephemeral_key`. Errors: kInvalid for a wrong key.
Result<std::string> seal(std::string_view public_key, const Binding& binding,
                         std::string_view plain,
                         std::string_view ephemeral_key = generate_private_key());

// Errors: kCorrupt for another key or binding, or a changed message; kInvalid for no private key.
Result<std::string> open(std::string_view private_key, const Binding& binding,
                         std::string_view sealed);

}  // namespace es::crypto::hpke
