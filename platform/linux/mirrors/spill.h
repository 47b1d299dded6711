#pragma once
// Spill: keeps the pages of some PagedMaps in memory while the process has few of them, and the others in
// a file without a name. So a small volume never writes an index, and nothing outlives the process.
// For one thread at a time; its functions block.

#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/os/file_handle.h"

namespace es::mirrors {

constexpr size_t kPageBytes = 32 << 10;
// For all spills of a process: the hashes of 6 GB, or 80,000 files.
constexpr size_t kMaxCachedPageBytes = 16 << 20;

class Spill;

// Rows in the order of their keys. Each is the size of its key (4), its own size (4), the key, and a value.
class Page {
 public:
  Page(std::shared_ptr<Spill> spill, std::string first_key);
  Page(const Page&) = delete;
  Page& operator=(const Page&) = delete;
  ~Page();

  // No later page has a key before this one.
  const std::string& first_key() const { return first_key_; }
  size_t size_bytes() const { return slots_.empty() ? bytes_.size() : stored_bytes_; }

  // The other functions need this first. What they return is valid until Spill::trim().
  Page& load();
  size_t row_count() const { return starts_.size(); }
  std::string_view key(size_t row) const;
  std::string_view value(size_t row) const;
  size_t lower_bound(std::string_view wanted) const;
  void insert(size_t row, std::string_view new_key, std::string_view new_value);
  void erase(size_t begin, size_t end);
  // Pre: its rows from `begin` on belong behind all of these.
  void append(const Page& other, size_t begin);

 private:
  friend class Spill;

  size_t start(size_t row) const { return row < starts_.size() ? starts_[row] : bytes_.size(); }
  void index_rows(size_t from);
  void note_change();

  const std::shared_ptr<Spill> spill_;
  const std::string first_key_;
  std::vector<char> bytes_;
  std::vector<uint32_t> starts_;
  size_t cached_bytes_ = 0;  // 0: it is only in the file
  std::list<Page*>::iterator place_;
  std::vector<uint32_t> slots_;  // of the file; none: it has changed since it was there
  size_t stored_bytes_ = 0;
  uint64_t checksum_ = 0;
};

class Spill {
 public:
  // The file is made in `directory` when it is first needed.
  explicit Spill(std::string directory = {}) : directory_(std::move(directory)) {}

  void set_directory(std::string directory) { directory_ = std::move(directory); }
  // A page that cannot be read back is empty, so ask this before anything relies on the maps. Errors,
  // which are final: kIo, kLimit.
  const Status& status() const { return status_; }
  // Moves the pages that were not used for longest to the file.
  void trim();

 private:
  friend class Page;

  void count(Page& page, size_t bytes);
  Status write(Page& page);
  void read(Page& page);
  void free_slots(Page& page);

  std::string directory_;
  os::FileHandle file_;
  uint32_t slot_count_ = 0;
  std::vector<uint32_t> unused_slots_;
  std::list<Page*> cached_;  // the last one was used last
  size_t cached_bytes_ = 0;
  Status refusal_;  // of the disk; the pages then stay in memory
  Status status_;
};

}  // namespace es::mirrors
