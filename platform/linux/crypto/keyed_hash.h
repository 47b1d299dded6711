#pragma once
// keyed_hash: Poly1305 (RFC 8439 §2.5) as a universal hash function, for comparing data. It is
// several times as fast as SHA-256. It authenticates nothing, because the key is used many times:
// whoever knows the key, or sees hashes of known data, can make collisions.

#include <array>
#include <cstdint>
#include <string_view>

namespace es::crypto {

constexpr size_t kHashKeyBytes = 32;
using KeyedHash = std::array<uint8_t, 12>;

// With a random key, two different inputs of 8 KiB have the same hash with a probability below
// 2^-60, whatever they are. Pre: `key` has kHashKeyBytes.
KeyedHash keyed_hash(std::string_view key, std::string_view bytes);

}  // namespace es::crypto
