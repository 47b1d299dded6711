#pragma once
// Disk: the files of one store. Every byte that the store reads or writes passes this interface. So
// the wear of the medium (write amplification) is counted in one place, and tests can cut the power
// after any operation. Use it from one thread at a time.
//
// The store assumes little. Until sync() returns, any part of a write may be on the medium, and the
// aligned units that it touches may hold garbage. Until sync_directory() returns, a new file may be
// missing, and a removed one may be there.

#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/fields.h"
#include "core/base/histogram.h"
#include "core/base/result.h"

namespace es::store {

// What the store has done to its medium.
struct Wear {
  uint64_t written_bytes = 0;
  // A write counts each aligned unit that it touches. File systems write blocks of 4 KiB, and most
  // cards program pages of 16 KiB.
  uint64_t blocks_4k = 0;
  uint64_t pages_16k = 0;
  uint64_t flushes = 0;
  uint64_t checkpoints = 0;
  uint64_t repairs = 0;  // times that corruption was found and removed

  static constexpr auto kFields = field_list(
      field(1, "WrittenBytes", &Wear::written_bytes), field(2, "Blocks4k", &Wear::blocks_4k),
      field(3, "Pages16k", &Wear::pages_16k), field(4, "Flushes", &Wear::flushes),
      field(5, "Checkpoints", &Wear::checkpoints), field(6, "Repairs", &Wear::repairs));
  bool operator==(const Wear&) const = default;
};

// Pre: unit > 0.
constexpr uint64_t round_up(uint64_t bytes, uint64_t unit) {
  return (bytes + unit - 1) / unit * unit;
}

// Errors of all methods: kIo.
class Disk {
 public:
  virtual ~Disk() = default;

  // Returns the size in bytes. Errors: also kNotFound.
  virtual Result<uint64_t> size(const std::string& name) = 0;
  Result<bool> exists(const std::string& name);
  // Returns fewer bytes if the file ends before. Pre: the file exists.
  virtual Result<std::string> read(const std::string& name, uint64_t offset, size_t length) = 0;

  // Creates the file if it is missing. Pre: `bytes` is not empty.
  Status write(const std::string& name, uint64_t offset, std::string_view bytes);
  virtual Status truncate(const std::string& name, uint64_t size_bytes) = 0;
  // Makes the content of the file durable (fdatasync).
  Status sync(const std::string& name);
  // Makes the creation and removal of files durable (fsync of the directory).
  Status sync_directory();
  // Succeeds if there is no such file. Otherwise, the removal is durable when this returns.
  Status remove(const std::string& name);

  // An estimate, without what is reserved for root; 0 if it is unknown.
  virtual uint64_t free_bytes() = 0;
  // Sets free space aside for later writes, as far as there is any.
  virtual void refill_reserve() {}
  // Evicts the synced parts of the file from the page cache.
  virtual void drop_cache(const std::string&) {}
  // After an error: checks that the medium works again, and makes later reads come from the medium.
  virtual Status probe() { return {}; }

  Wear& wear() { return wear_; }
  // Of sync() and sync_directory(), since this object was created.
  const Histogram& flush_durations() const { return flush_durations_; }

 private:
  virtual Status do_write(const std::string& name, uint64_t offset, std::string_view bytes) = 0;
  virtual Status do_sync(const std::string& name) = 0;
  virtual Status do_sync_directory() = 0;
  virtual Status do_remove(const std::string& name) = 0;
  Status count_flush(Instant began, Status outcome);

  Wear wear_;
  Histogram flush_durations_;
};

}  // namespace es::store
