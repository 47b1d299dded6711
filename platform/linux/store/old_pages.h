#pragma once
// OldPages: the database of a store in format 1, which was stock SQLite: edge.db and its
// write-ahead log edge.db-wal. It is read once, to take the store over, and never written.
//
// A write-ahead log ends at the first frame with a wrong checksum. If that frame has rotted, the
// commits after it would be lost silently. But each transaction has left its number on the root's
// page, and transaction n + 2 began only when n + 1 was durable. So a log that ends with n and has
// a trace of n + 2 is refused.

#include <cstdint>
#include <map>
#include <optional>

#include "platform/linux/store/disk.h"
#include "platform/linux/store/pages.h"

namespace es::store {

constexpr const char* kOldDatabaseFile = "edge.db";
constexpr const char* kOldLogFile = "edge.db-wal";

class OldPages final : public Pages {
 public:
  // `disk` must outlive it.
  explicit OldPages(Disk& disk) : disk_(disk) {}

  // Call it first. Pre: edge.db exists. Errors: kCorrupt, kIo.
  Status recover();

  uint32_t page_bytes() const override { return kPageBytes; }
  uint32_t page_count() const override { return page_count_; }
  uint32_t reserved_bytes() const override { return 0; }
  Result<std::string> read(uint32_t number) override;
  void write(uint32_t, std::string_view) override { ES_ASSERT(false); }
  void truncate(uint32_t) override { ES_ASSERT(false); }

 private:
  static constexpr uint32_t kPageBytes = 4096;

  // Numbers of transactions in the log.
  struct Marks {
    std::optional<uint64_t> committed;  // the last one that is complete
    uint64_t newest_trace = 0;
  };
  Result<Marks> read_log();

  Disk& disk_;
  uint32_t page_count_ = 0;
  std::map<uint32_t, uint64_t> logged_;  // page number -> offset of its newest version in the log
};

}  // namespace es::store
