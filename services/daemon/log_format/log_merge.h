#pragma once
// LogMerge: merges the records of several tasks by time. The records of one task keep their order,
// even if its clock was set back.

#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/base/id.h"
#include "core/wire/log_stream.h"

namespace es::daemon::log_format {

class LogMerge {
 public:
  // An awaited task may still add older records than the others have, so pop() returns nothing
  // while it has none.
  void set_awaited(TaskId task, bool is_awaited);
  bool awaits_any() const { return !awaited_.empty(); }

  // The caller bounds the memory; see bytes().
  void add(TaskId task, std::vector<wire::LogRecord> records);
  bool has_records(TaskId task) const { return queues_.contains(task); }
  // The memory of all records.
  size_t bytes() const { return bytes_; }

  struct Next {
    TaskId task;
    wire::LogRecord record;
  };
  // Removes and returns the oldest record, or the rest of a line that has begun.
  std::optional<Next> pop();

 private:
  std::map<TaskId, std::deque<wire::LogRecord>> queues_;  // none is empty
  std::set<TaskId> awaited_;
  std::optional<TaskId> inside_line_;  // the last record was of this task, and not complete
  size_t bytes_ = 0;
};

}  // namespace es::daemon::log_format
