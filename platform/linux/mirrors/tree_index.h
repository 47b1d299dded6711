#pragma once
// TreeIndex: what a mirror contains, as its sender remembers it. It is never written to a disk.

#include <compare>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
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

struct Extent {
  uint64_t begin = 0;
  uint64_t end = 0;
};

// Where a part of a file lies on its partition, in bytes.
struct Mapping {
  Extent range;
  uint64_t place = 0;  // 0: it has none yet

  uint64_t place_of(uint64_t offset) const {
    return place == 0 ? 0 : place + (offset - range.begin);
  }
};

// The data of a regular file. It is replaced as a whole, so that copies of an index can share it.
struct Content {
  std::vector<Block> blocks;           // ascending
  std::vector<Mapping> mappings = {};  // ascending; only with Entry::epoch
  // These had moved when they were read, so they are read again.
  std::vector<Extent> unsettled = {};

  size_t bytes() const { return blocks.size() * sizeof(Block) + mappings.size() * sizeof(Mapping); }
  static std::shared_ptr<const Content> none() {
    static const Content empty;
    return {std::shared_ptr<void>(), &empty};
  }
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
  std::shared_ptr<const Content> content = Content::none();

  // The original, when it was read.
  Inode inode;
  WallTime changed_at;
  WallTime modified_at;     // also in an entry that has come from the mirror
  bool is_trusted = false;  // any later change gives it another `changed_at`
  bool is_settled = false;  // it was trusted, and has not changed since
  uint64_t epoch = 0;       // of the WriteMonitor that has seen all writes since; 0: none has
};

// By path, so a directory comes before what is in it.
using Entries = std::map<std::string, Entry>;

// Counts the memory of entries.
class IndexBudget {
 public:
  IndexBudget() = default;
  explicit IndexBudget(const Entries& entries) {
    for (const auto& [path, entry] : entries)
      bytes_ += bytes_of(path, entry) + entry.content->bytes();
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

struct ComparisonCursor {
  std::string path;
  uint64_t offset = 0;
};

// See comparison.h.
struct Comparison {
  Instant due = kNever;
  uint64_t number = 0;                     // the last one that a client has asked for
  std::optional<ComparisonCursor> cursor;  // while one is under way
  bool has_ended = false;                  // and no pass has reported that yet
};

class ChangeTracker;
std::shared_ptr<ChangeTracker> make_change_tracker();

// The directories of a volume before any task of this daemon could change them. `size` counts the
// entries in each.
using BootDirectories = std::shared_ptr<const Entries>;

struct TreeIndex {
  // Of all hashes. Tasks never learn it, so they cannot write data that collides.
  std::string key = crypto::random_bytes(crypto::kHashKeyBytes);
  std::string generation;  // of the mirror that has these entries; empty: none has
  Entries entries;
  std::shared_ptr<ChangeTracker> tracker = make_change_tracker();
  Comparison comparison;
  WallTime settled_before = {};  // see Stamp; for the entries that have come from the mirror
  bool has_new_ctimes = false;   // the volume was copied file by file since then
  uint64_t stamp = 0;            // that the mirror has confirmed
  uint64_t receiver = 0;         // changes with each start of the mirror's daemon
  // What was found since the last comparison ended: a file that cannot be read, and a fault of the mirror.
  std::string unreadable = {};
  std::string mirror_fault = {};

  // Returns true if no task has changed the file since `known` was copied, by the times that it has `now`.
  bool is_at_rest(const Entry& known, const Entry& now) const {
    return known.modified_at == now.modified_at &&
           (known.inode.number == 0
                ? (has_new_ctimes ? now.modified_at : now.changed_at) < settled_before
                : known.is_settled && known.changed_at == now.changed_at &&
                      known.inode.number == now.inode.number);
  }
};

}  // namespace es::mirrors
