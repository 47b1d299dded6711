#pragma once
// TreeIndex: what a mirror contains, as its sender remembers it. It is never written to a disk.

#include <compare>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/base/time.h"
#include "platform/linux/crypto/keyed_hash.h"
#include "platform/linux/crypto/random.h"

namespace es::mirrors {

// PostgreSQL's page. Smaller blocks need more memory, larger ones more traffic.
constexpr size_t kBlockBytes = 8 << 10;
// Enough for 25 GB, or for 200,000 files.
constexpr size_t kMaxIndexBytes = 64 << 20;

// The data of a file is cut at its holes and at each multiple of kBlockBytes.
struct Block {
  uint32_t offset_low = 0;
  uint16_t offset_high = 0;
  uint16_t length = 0;
  crypto::KeyedHash hash = {};

  uint64_t offset() const { return uint64_t{offset_high} << 32 | offset_low; }
  uint64_t end() const { return offset() + length; }
  bool operator==(const Block&) const = default;
};

struct Inode {
  uint64_t device = 0;
  uint64_t number = 0;  // 0: unknown
  auto operator<=>(const Inode&) const = default;
};

struct Entry {
  uint32_t type = 0;                  // as in Record
  std::string target;                 // as in Record
  uint64_t size = 0;                  // of a regular file
  crypto::KeyedHash attributes = {};  // zeros: unknown
  std::vector<Block> blocks;          // ascending

  // The original, when it was read.
  Inode inode;
  WallTime changed_at;
  bool is_trusted = false;  // any later change gives it another `changed_at`
};

// By path, so a directory comes before what is in it.
using Entries = std::map<std::string, Entry>;

// Counts the memory of entries.
class IndexBudget {
 public:
  IndexBudget() = default;
  explicit IndexBudget(const Entries& entries) {
    for (const auto& [path, entry] : entries)
      bytes_ += bytes_of(path, entry) + entry.blocks.size() * sizeof(Block);
  }

  // Without its blocks.
  static size_t bytes_of(const std::string& path, const Entry& entry) {
    return sizeof(Entries::value_type) + 64 + path.size() + entry.target.size();
  }
  // Errors: kLimit.
  Status take(size_t bytes) {
    if ((bytes_ += bytes) <= kMaxIndexBytes) return {};
    return Error{Errc::kLimit, "it is too large; the limit is about 25 GB or 200,000 files"};
  }
  void give_back(size_t bytes) { bytes_ -= bytes; }
  size_t bytes() const { return bytes_; }

 private:
  size_t bytes_ = 0;
};

struct TreeIndex {
  // Of all hashes. Tasks never learn it, so they cannot write data that collides.
  std::string key = crypto::random_bytes(crypto::kHashKeyBytes);
  std::string generation;  // of the mirror that has these entries; empty: none has
  Entries entries;
};

}  // namespace es::mirrors
