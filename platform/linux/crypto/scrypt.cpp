#include "platform/linux/crypto/scrypt.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <vector>

#include "core/base/assert.h"
#include "platform/linux/crypto/mbedtls.h"

namespace es::crypto {

namespace {

static_assert(std::endian::native == std::endian::little, "blocks are copied as words");

constexpr size_t kSalsaWords = 16;
constexpr size_t kSalsaBlocks = 16;  // 2r
using ScryptBlock = std::array<uint32_t, kSalsaWords * kSalsaBlocks>;

// PBKDF2-HMAC-SHA256 with one iteration (RFC 8018 §5.2).
Secret pbkdf2_once(std::string_view passphrase, std::string_view salt, size_t size_bytes) {
  constexpr size_t kDigestBytes = 32;
  Secret out((size_bytes + kDigestBytes - 1) / kDigestBytes * kDigestBytes);
  Secret message(salt.size() + 4);
  std::ranges::copy(salt, message.data());
  for (size_t at = 0; at < out.size(); at += kDigestBytes) {
    const size_t number = at / kDigestBytes + 1;
    for (size_t i = 0; i < 4; ++i)
      message.data()[salt.size() + i] = static_cast<char>(number >> (24 - 8 * i));
    // HKDF-Extract is HMAC with the salt as its key (RFC 5869 §2.2). PSA's own HMAC takes neither an
    // empty key nor a very long one.
    derive_bytes(PSA_ALG_HKDF_EXTRACT(PSA_ALG_SHA_256),
                 {{PSA_KEY_DERIVATION_INPUT_SALT, passphrase},
                  {PSA_KEY_DERIVATION_INPUT_SECRET, message.view()}},
                 {out.data() + at, kDigestBytes});
  }
  out.truncate(size_bytes);
  return out;
}

[[gnu::always_inline]] inline void salsa_quarter_round(uint32_t& a, uint32_t& b, uint32_t& c,
                                                       uint32_t& d) {
  b ^= (a + d) << 7 | (a + d) >> 25;
  c ^= (b + a) << 9 | (b + a) >> 23;
  d ^= (c + b) << 13 | (c + b) >> 19;
  a ^= (d + c) << 18 | (d + c) >> 14;
}

// §3
void salsa20_8(uint32_t* block) {
  uint32_t x[kSalsaWords];
  std::memcpy(x, block, sizeof x);
  for (int round = 0; round < 8; round += 2) {
    salsa_quarter_round(x[0], x[4], x[8], x[12]);
    salsa_quarter_round(x[5], x[9], x[13], x[1]);
    salsa_quarter_round(x[10], x[14], x[2], x[6]);
    salsa_quarter_round(x[15], x[3], x[7], x[11]);
    salsa_quarter_round(x[0], x[1], x[2], x[3]);
    salsa_quarter_round(x[5], x[6], x[7], x[4]);
    salsa_quarter_round(x[10], x[11], x[8], x[9]);
    salsa_quarter_round(x[15], x[12], x[13], x[14]);
  }
  for (size_t i = 0; i < kSalsaWords; ++i) block[i] += x[i];
}

// §4
void block_mix(const uint32_t* from, uint32_t* to) {
  uint32_t x[kSalsaWords];
  std::memcpy(x, from + (kSalsaBlocks - 1) * kSalsaWords, sizeof x);
  for (size_t i = 0; i < kSalsaBlocks; ++i) {
    for (size_t word = 0; word < kSalsaWords; ++word) x[word] ^= from[i * kSalsaWords + word];
    salsa20_8(x);
    std::memcpy(to + (i / 2 + i % 2 * (kSalsaBlocks / 2)) * kSalsaWords, x, sizeof x);
  }
}

// §5. The size of `table` is N.
void ro_mix(char* bytes, std::vector<ScryptBlock>& table) {
  ScryptBlock x;
  ScryptBlock mixed;
  std::memcpy(x.data(), bytes, sizeof x);
  for (ScryptBlock& entry : table) {
    entry = x;
    block_mix(entry.data(), x.data());
  }
  for (size_t i = 0; i < table.size(); ++i) {
    const uint32_t* const entry = table[x[x.size() - kSalsaWords] & (table.size() - 1)].data();
    const uint32_t* const from = x.data();
    uint32_t* const to = mixed.data();
    for (size_t word = 0; word < kSalsaWords * kSalsaBlocks; ++word)
      to[word] = from[word] ^ entry[word];
    block_mix(to, x.data());
  }
  std::memcpy(bytes, x.data(), sizeof x);
  wipe_memory(x.data(), sizeof x);
  wipe_memory(mixed.data(), sizeof mixed);
}

}  // namespace

Secret scrypt(std::string_view passphrase, std::string_view salt, ScryptCost cost,
              size_t key_bytes) {
  ES_ASSERT(cost.log2_n >= 1 && cost.log2_n <= 20 && cost.passes >= 1);
  Secret blocks = pbkdf2_once(passphrase, salt, cost.passes * sizeof(ScryptBlock));
  std::vector<ScryptBlock> table(size_t{1} << cost.log2_n);
  for (size_t at = 0; at < blocks.size(); at += sizeof(ScryptBlock))
    ro_mix(blocks.data() + at, table);
  wipe_memory(table.data(), table.size() * sizeof(ScryptBlock));
  return pbkdf2_once(passphrase, blocks.view(), key_bytes);
}

}  // namespace es::crypto
