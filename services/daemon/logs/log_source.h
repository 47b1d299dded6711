#pragma once
// LogSource: the reply to one request for the output of a task on this node. It consists of the
// saved log, if the task's log no longer has these lines, and then the task's log. It says where
// output was lost.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/wire/log_stream.h"
#include "platform/linux/runtime/log_reader.h"
#include "services/daemon/logs/saved_log.h"

namespace es::daemon {

class LogSource {
 public:
  // `directory`: of the task's log; it need not exist yet. Errors: kIo.
  static Result<LogSource> open(const wire::LogRequest& request, const std::string& directory,
                                std::optional<SavedLog> saved);

  // Returns the next records, if there are any now. `has_ended`: the task writes no more.
  wire::LogBatch next_batch(const std::string& directory, bool has_ended);
  // The last batch was empty only because the lines that it has read were not requested.
  bool is_searching() const { return is_searching_; }
  // It follows the log, and has reached its end at least once.
  bool was_caught_up() const { return was_caught_up_; }

 private:
  explicit LogSource(const wire::LogRequest& request) : request_(request) {}

  void take_lines(runtime::LogReader::Batch read, wire::LogBatch& batch);

  wire::LogRequest request_;
  std::vector<wire::LogRecord> saved_;  // not sent yet
  bool has_saved_end_ = false;          // the saved log replaces a log that is gone
  uint64_t offset_ = 0;
  uint64_t end_ = UINT64_MAX;  // offset; without `follow`, where the log ended at the request
  bool has_reached_since_ = false;
  bool is_searching_ = false;
  bool was_caught_up_ = false;
};

}  // namespace es::daemon
