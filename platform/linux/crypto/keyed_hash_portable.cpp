// Poly1305 for builds without OpenSSL; PSA has it only inside of an AEAD. Nodes of all builds compare
// their hashes. This code does not run in constant time, which a hash for comparing does not need.

#include <bit>
#include <cstring>

#include "core/base/assert.h"
#include "platform/linux/crypto/keyed_hash.h"

namespace es::crypto {

namespace {

static_assert(std::endian::native == std::endian::little, "bytes are copied as words");

constexpr size_t kPolyBlockBytes = 16;
constexpr int kLimbBits = 26;  // so that a sum of five products fits into 64 bits
constexpr uint64_t kLimbMask = (uint64_t{1} << kLimbBits) - 1;

// A number modulo 2^130 - 5, lowest limb first. A limb may have a few bits that are not carried yet.
using Limbs = std::array<uint64_t, 5>;
using PolyWords = std::array<uint64_t, 3>;

PolyWords words_of(std::string_view block) {
  PolyWords words{};
  std::memcpy(words.data(), block.data(), block.size());
  return words;
}

void add_words(Limbs& sum, const PolyWords& words) {
  sum[0] += words[0] & kLimbMask;
  sum[1] += words[0] >> 26 & kLimbMask;
  sum[2] += (words[0] >> 52 | words[1] << 12) & kLimbMask;
  sum[3] += words[1] >> 14 & kLimbMask;
  sum[4] += words[1] >> 40 | words[2] << 24;
}

// Adds `carry`, keeps the lowest 130 bits, and returns the others.
uint64_t propagate(Limbs& number, uint64_t carry) {
  for (uint64_t& limb : number) {
    limb += carry;
    carry = limb >> kLimbBits;
    limb &= kLimbMask;
  }
  return carry;
}

// Whatever exceeds 130 bits comes back five times, because 2^130 is congruent to 5.
Limbs product_of(const Limbs& a, const Limbs& b) {
  Limbs product{};
#pragma GCC unroll 5
  for (size_t i = 0; i < 5; ++i) {
#pragma GCC unroll 5
    for (size_t j = 0; j < 5; ++j) product[(i + j) % 5] += a[i] * (i + j < 5 ? b[j] : 5 * b[j]);
  }
  const uint64_t excess = propagate(product, 0);
  product[0] += 5 * excess;
  product[1] += product[0] >> kLimbBits;
  product[0] &= kLimbMask;
  return product;
}

}  // namespace

// RFC 8439 §2.5.1
KeyedHash keyed_hash(std::string_view key, std::string_view bytes) {
  ES_ASSERT(key.size() == kHashKeyBytes);
  const PolyWords unclamped = words_of(key.substr(0, kPolyBlockBytes));
  Limbs r{}, sum{};
  add_words(r, {unclamped[0] & 0x0ffffffc0fffffff, unclamped[1] & 0x0ffffffc0ffffffc, 0});
  for (size_t at = 0; at < bytes.size(); at += kPolyBlockBytes) {
    const std::string_view block = bytes.substr(at, kPolyBlockBytes);
    PolyWords words = words_of(block);
    words[block.size() / 8] |= uint64_t{1} << (block.size() % 8 * 8);
    add_words(sum, words);
    sum = product_of(sum, r);
  }
  // The sum is below twice the modulus, and has reached the modulus if 5 more overflow.
  if (Limbs reduced = sum; propagate(reduced, 5) != 0) sum = reduced;
  add_words(sum, words_of(key.substr(kPolyBlockBytes)));
  propagate(sum, 0);
  const uint64_t tag[] = {sum[0] | sum[1] << 26 | sum[2] << 52, sum[2] >> 12 | sum[3] << 14};
  KeyedHash hash;
  std::memcpy(hash.data(), tag, hash.size());
  return hash;
}

}  // namespace es::crypto
