#pragma once
// SavedLog: the end of a task's output at its last failure
// (docs/internals/design/tasks.md#saved-logs).

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/result.h"
#include "core/wire/log_stream.h"

namespace es::daemon {

// Of text and newlines. Enough for a stack trace.
constexpr size_t kSavedLogBytes = 16 << 10;
// Each record has a time, so very short lines would otherwise take twenty times their size.
constexpr size_t kMaxSavedRecords = 4096;

struct SavedLog {
  std::vector<wire::LogRecord> records;  // if they are not all of the output, the first says so
  uint64_t last_offset = 0;              // of the last record in the task's log; 0 in a copy

  static constexpr auto kFields = field_list(field(1, "Records", &SavedLog::records),
                                             field(2, "LastOffset", &SavedLog::last_offset));
};

// Keeps the last records of a stream: those that contain its last kSavedLogBytes.
class LogTail {
 public:
  void add(wire::LogRecord record);
  // Earlier records were never added.
  void mark_truncated() { is_truncated_ = true; }
  std::vector<wire::LogRecord> records() const;

 private:
  std::deque<wire::LogRecord> records_;
  size_t bytes_ = 0;
  bool is_truncated_ = false;
};

// Reads the end of the log in `directory`. Errors: kIo.
Result<SavedLog> read_log_tail(const std::string& directory);

// Returns true if the log in `directory` still has these records.
bool is_in_log(const SavedLog& saved, const std::string& directory);

// Returns the records that `request` asks for.
std::vector<wire::LogRecord> select_records(std::vector<wire::LogRecord> records,
                                            const wire::LogRequest& request);

}  // namespace es::daemon
