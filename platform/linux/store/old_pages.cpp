#include "platform/linux/store/old_pages.h"

#include <algorithm>

#include "platform/linux/store/root.h"

namespace es::store {

namespace {

// sqlite.org/fileformat2.html §4.1: a header of 32 bytes, then frames of 24 bytes and one page
// each; numbers are big-endian.
constexpr size_t kWalHeaderBytes = 32;
constexpr size_t kFrameHeaderBytes = 24;
constexpr uint32_t kWalMagic = 0x377f0682;  // the lowest bit is the byte order of the checksums

uint32_t word_at(std::string_view bytes, size_t offset) {
  uint32_t number = 0;
  for (size_t i = 0; i < 4; ++i) number = (number << 8) | static_cast<uint8_t>(bytes[offset + i]);
  return number;
}

// §4.2: it runs over the header and all frames.
struct WalChecksum {
  bool is_big_endian = false;
  uint32_t first = 0;
  uint32_t second = 0;

  // Pre: the length is a multiple of eight.
  void add(std::string_view bytes) {
    const auto word = [&](size_t at) {
      return is_big_endian ? word_at(bytes, at) : __builtin_bswap32(word_at(bytes, at));
    };
    for (size_t at = 0; at < bytes.size(); at += 8) {
      first += word(at) + second;
      second += word(at + 4) + first;
    }
  }
  bool is_at(std::string_view bytes, size_t offset) const {
    return first == word_at(bytes, offset) && second == word_at(bytes, offset + 4);
  }
};

Error damaged_wal(uint64_t last, uint64_t trace) {
  return corrupt("the write-ahead log of edge.db is damaged: it ends with transaction " +
                 std::to_string(last) + ", but there are traces of transaction " +
                 std::to_string(trace));
}

}  // namespace

Status OldPages::recover() {
  ES_TRY(const uint64_t bytes, disk_.size(kOldDatabaseFile));
  page_count_ = static_cast<uint32_t>(bytes / kPageBytes);
  ES_TRY(const std::string root_page,
         disk_.read(kOldDatabaseFile, (kRootPage - 1) * kPageBytes, kPageBytes));
  const std::optional<uint64_t> home = newest_mark(root_page);  // none if a checkpoint has torn it
  ES_TRY(const Marks log, read_log());
  // The log reached the medium before its pages were written to the database.
  if (log.committed && home && *log.committed < *home) return damaged_wal(*log.committed, *home);
  const uint64_t last = log.committed.value_or(home.value_or(0));
  return log.newest_trace > last + 1 ? damaged_wal(last, log.newest_trace) : Status();
}

Result<OldPages::Marks> OldPages::read_log() {
  Marks marks;
  ES_TRY(const bool has_log, disk_.exists(kOldLogFile));
  if (!has_log) return marks;
  ES_TRY(const std::string header, disk_.read(kOldLogFile, 0, kWalHeaderBytes));
  if (header.size() < kWalHeaderBytes) return marks;
  WalChecksum sum{(word_at(header, 0) & 1) != 0};
  sum.add(std::string_view(header).substr(0, 24));
  bool is_valid = (word_at(header, 0) & ~1u) == kWalMagic && sum.is_at(header, 24);

  constexpr size_t kFrameBytes = kFrameHeaderBytes + kPageBytes;
  std::map<uint32_t, uint64_t> uncommitted;
  std::optional<uint64_t> transaction;
  for (uint64_t at = kWalHeaderBytes;; at += kFrameBytes) {
    ES_TRY(const std::string bytes, disk_.read(kOldLogFile, at, kFrameBytes));
    if (bytes.size() < kFrameBytes) return marks;
    const std::string_view frame = bytes;
    const std::string_view page = frame.substr(kFrameHeaderBytes);
    const uint32_t number = word_at(frame, 0);
    if (number == kRootPage) transaction = newest_mark(page);
    marks.newest_trace = std::max(marks.newest_trace, transaction.value_or(0));
    sum.add(frame.substr(0, 8));
    sum.add(page);
    is_valid = is_valid && frame.substr(8, 8) == header.substr(16, 8) && sum.is_at(frame, 16);
    if (!is_valid) continue;
    uncommitted[number] = at + kFrameHeaderBytes;
    if (word_at(frame, 4) == 0) continue;
    page_count_ = word_at(frame, 4);  // only the last frame of a transaction has it
    marks.committed = transaction;
    for (const auto& [changed, offset] : uncommitted) logged_[changed] = offset;
    uncommitted.clear();
  }
}

Result<std::string> OldPages::read(uint32_t number) {
  const auto logged = logged_.find(number);
  ES_TRY(std::string page,
         logged != logged_.end()
             ? disk_.read(kOldLogFile, logged->second, kPageBytes)
             : disk_.read(kOldDatabaseFile, uint64_t{number - 1} * kPageBytes, kPageBytes));
  page.resize(kPageBytes);
  // §1.3.3: these two bytes say that there is a write-ahead log, which our SQLite cannot read.
  if (number == 1) page[18] = page[19] = 1;
  return page;
}

}  // namespace es::store
