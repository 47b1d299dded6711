#pragma once
// IndexedFiles: the files that a copy has, with the hashes of their data. It is a value: a pass keeps a
// copy, to which it returns if it fails. Each change also keeps current what a pass would otherwise
// have to find in all entries.

#include "platform/linux/mirrors/blocks.h"
#include "platform/linux/mirrors/entry.h"

namespace es::mirrors {

// An index has a hash for each block of its first 25 GB. Beyond that, a chunk that has no holes gets one
// summary, until it changes in place.
constexpr uint64_t kMaxBlockHashBytes = 64 << 20;

// Where a part of a file lies on its partition, in bytes.
struct Mapping {
  Extent range;
  uint64_t place = 0;  // 0: it has none yet

  uint64_t place_of(uint64_t offset) const {
    return place == 0 ? 0 : place + (offset - range.begin);
  }
};

// Where the data of a file with an Entry::epoch lay when it was read.
struct Layout {
  std::vector<Mapping> mappings = {};  // ascending
  std::vector<Extent> unsettled = {};  // these had moved meanwhile, so they are read again
};

class IndexedFiles {
 public:
  // `key`: see TreeIndex.
  IndexedFiles(const std::shared_ptr<Spill>& spill, std::string key)
      : unlisted(spill),
        key_(std::move(key)),
        entries_(spill),
        content_(spill),
        links_(spill),
        untrusted_(spill) {}

  const Entries& entries() const { return entries_; }
  std::optional<Entry> find(std::string_view path) const { return entries_.find(path); }
  void put(const std::string& path, const Entry& entry);
  // Keeps its blocks, for another name.
  void take_out(const std::string& path);
  // With its blocks, and all that is in it.
  void remove(const std::string& path);

  // Returns the blocks of the first chunk from this one on that has any; none: there is no such chunk.
  Blocks blocks_from(const Entry& entry, uint64_t chunk) const;
  // The next four change `entry`, which the caller must put() afterwards.
  void set_blocks(Entry& entry, uint64_t chunk, const Blocks& blocks);
  // For a chunk that had no blocks. It may keep only their summary.
  void add_blocks(Entry& entry, const Blocks& blocks);
  void erase_blocks(Entry& entry, uint64_t first_chunk);
  void set_layout(Entry& entry, const Layout& layout);
  Layout layout_of(const Entry& entry) const;

  // Returns the names of a file that has several.
  std::vector<std::string> names_of(Inode inode) const;
  // The paths of the entries that were read from the original, and are not trusted.
  const PagedTexts& untrusted() const { return untrusted_; }
  WallTime latest_change() const { return latest_change_; }
  uint64_t data_bytes() const { return data_bytes_; }
  bool has_assumed() const { return assumed_count_ > 0; }
  // Returns a hash of all names, attributes and data. The first call looks at each entry.
  HashSum sum();

  // The directories that have changed since the last walk, so that only events say which names they have.
  PagedTexts unlisted;
  // Tests lower this.
  uint64_t max_block_hash_bytes = kMaxBlockHashBytes;

 private:
  void account(const std::string& path, const Entry& entry, bool is_added);
  void add_to_sum(const std::string& path, const Entry& entry);

  std::string key_;
  Entries entries_;
  PagedTexts content_;  // by Entry::content and the number of the chunk; its Layout comes last
  PagedTexts links_;    // the keys are an inode and one of its names
  PagedTexts untrusted_;
  uint64_t last_content_ = 0;
  uint64_t block_hash_bytes_ = 0;
  uint64_t data_bytes_ = 0;
  uint64_t assumed_count_ = 0;
  WallTime latest_change_;
  std::optional<HashSum> sum_;
};

}  // namespace es::mirrors
