#pragma once
// Block: a range of a file with the SHA-256 of its bytes. Whoever trusts the reference can fetch and
// verify the block without the rest of the file.

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/crypto/sha256.h"

namespace es::layers {

// A block is read into memory. The largest one has all JSON documents of an image archive.
constexpr size_t kMaxBlockBytes = 20 << 20;
constexpr size_t kBlockReferenceBytes = 6 + 4 + 32;

struct Block {
  uint64_t offset = 0;
  uint32_t size_bytes = 0;  // 1 to kMaxBlockBytes
  crypto::Digest digest = {};

  uint64_t end() const { return offset + size_bytes; }
  bool matches(std::string_view bytes) const {
    return bytes.size() == size_bytes && crypto::sha256(bytes) == digest;
  }

  // The three members, big-endian, in kBlockReferenceBytes.
  std::string reference() const;
  // Removes a reference from the start of `bytes`. Errors: kInvalid.
  static Result<Block> take(std::string_view& bytes);

  bool operator==(const Block&) const = default;
};

// The blocks of one file, which may be on a server.
class BlockSource {
 public:
  virtual ~BlockSource() = default;
  // Makes the blocks readable. They may be in any order, and may repeat.
  virtual Status fetch(std::vector<Block> blocks) = 0;
  // Returns the verified bytes of a block that was fetched.
  virtual Result<std::string> read(const Block& block) = 0;
};

// Divides `blocks` into runs, each of which is worth one request although that also fetches the
// bytes between its blocks. Pre: they are ascending, and do not overlap.
std::vector<std::span<const Block>> coalesce(std::span<const Block> blocks);

}  // namespace es::layers
