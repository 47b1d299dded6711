#pragma once
// Epoch: the time from one checkpoint to the next, and the key that seals what is written in it.
// The key is derived from the data key and the epoch's ID, which is 128 random bits.
//
// No nonce is used twice with a key. Nonces are counted in memory, and only the object that has
// generated an ID can seal with its key. An epoch whose ID was read from a disk can only open. So
// nothing depends on what is on a disk after a power cut, or on who else has a copy of it.

#include <cstdint>
#include <string>
#include <string_view>

#include "platform/linux/crypto/aead.h"

namespace es::store {

class Epoch {
 public:
  static constexpr size_t kIdBytes = 16;
  // Bytes that seal_block() adds: the ID, a length of two bytes, nonce and tag.
  static constexpr size_t kBlockOverhead = kIdBytes + 2 + crypto::kSealOverhead;

  // Returns a new epoch with a random ID. It can seal and open.
  static Epoch generate(const crypto::Aead& data_key);
  // Returns the existing epoch `id`. It can only open.
  static Epoch from_id(const crypto::Aead& data_key, std::string_view id);

  const std::string& id() const { return id_; }
  bool can_seal() const { return next_nonce_ != 0; }

  // Pre: can_seal().
  std::string seal(std::string_view plain, std::string_view associated);
  // Errors: kCorrupt.
  Result<std::string> open(std::string_view sealed, std::string_view associated) const {
    return key_.open(sealed, associated);
  }

  // A block has a fixed size and begins with the ID of its epoch, because it outlives the epoch.
  // Zeros fill the rest; corruption there does no harm. Pre: can_seal(); `plain` fits.
  std::string seal_block(std::string_view plain, std::string_view associated, size_t block_bytes);
  // Errors: kCorrupt.
  static Result<std::string> open_block(const crypto::Aead& data_key, std::string_view block,
                                        std::string_view associated);

 private:
  Epoch(const crypto::Aead& data_key, std::string id, uint64_t next_nonce);

  std::string id_;
  crypto::Aead key_;
  uint64_t next_nonce_;  // 0: this object has not generated the ID
};

}  // namespace es::store
