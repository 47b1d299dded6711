#include "platform/linux/store/epoch.h"

#include "core/base/big_endian.h"
#include "platform/linux/crypto/random.h"

namespace es::store {

Epoch::Epoch(const crypto::Aead& data_key, std::string id, uint64_t next_nonce)
    : id_(std::move(id)),
      key_(data_key.derive(id_, "edgeswarm store epoch")),
      next_nonce_(next_nonce) {}

Epoch Epoch::generate(const crypto::Aead& data_key) {
  return {data_key, crypto::random_bytes(kIdBytes), 1};
}

Epoch Epoch::from_id(const crypto::Aead& data_key, std::string_view id) {
  return {data_key, std::string(id), 0};
}

std::string Epoch::seal(std::string_view plain, std::string_view associated) {
  ES_ASSERT(can_seal());
  crypto::Nonce nonce{};
  uint64_t count = next_nonce_++;
  for (size_t i = nonce.size(); count != 0; count >>= 8) nonce[--i] = static_cast<uint8_t>(count);
  return key_.seal_with(nonce, plain, associated);
}

std::string Epoch::seal_block(std::string_view plain, std::string_view associated,
                              size_t block_bytes) {
  ES_ASSERT(plain.size() + kBlockOverhead <= block_bytes && plain.size() <= UINT16_MAX);
  std::string block = id_;
  block.reserve(block_bytes);
  append_big_endian(plain.size(), 2, block);
  block += seal(plain, associated);
  block.resize(block_bytes);
  return block;
}

Result<std::string> Epoch::open_block(const crypto::Aead& data_key, std::string_view block,
                                      std::string_view associated) {
  if (block.size() < kBlockOverhead) return corrupt("a block is too short");
  const auto plain_bytes = static_cast<size_t>(read_big_endian(block.substr(kIdBytes, 2)));
  return from_id(data_key, block.substr(0, kIdBytes))
      .open(block.substr(kIdBytes + 2, plain_bytes + crypto::kSealOverhead), associated);
}

}  // namespace es::store
