#pragma once
// The request for the output of a task, and the batches of the reply. A stream between two nodes
// carries them (core/wire/task_stream.h).

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/time.h"

namespace es::wire {

struct LogRequest {
  TaskId task;
  bool follow = false;  // continue until the task has ended
  int64_t tail = -1;    // only this many lines from the end; negative: all
  WallTime since;       // not older than this; 0: from the beginning
  WallTime until;       // not newer than this; 0: to the end
  bool with_stdout = true;
  bool with_stderr = true;
  uint64_t chunk_bytes = 0;  // bytes of log files to read per batch; 0: the node decides
  // Only what the node has saved at the task's last failure, all of it.
  bool saved_only = false;

  static constexpr auto kFields = field_list(
      field(1, "Task", &LogRequest::task), field(2, "Follow", &LogRequest::follow),
      field(3, "Tail", &LogRequest::tail), field(4, "Since", &LogRequest::since),
      field(5, "Until", &LogRequest::until), field(6, "Stdout", &LogRequest::with_stdout),
      field(7, "Stderr", &LogRequest::with_stderr),
      field(8, "PieceBytes", &LogRequest::chunk_bytes),
      field(9, "SavedOnly", &LogRequest::saved_only));
};

struct LogRecord {
  WallTime time;
  bool from_stderr = false;
  bool complete = true;  // false: the line continues in the next record of the same stream
  std::string text;      // without a newline; any bytes

  static constexpr auto kFields =
      field_list(field(1, "Time", &LogRecord::time), field(2, "Stderr", &LogRecord::from_stderr),
                 field(3, "Complete", &LogRecord::complete), field(4, "Text", &LogRecord::text));
  bool operator==(const LogRecord&) const = default;
};

// One message of a node's reply.
struct LogBatch {
  std::vector<LogRecord> records;
  bool end = false;   // this is the last batch
  std::string error;  // with `end`: why output is missing; else empty
  // With `follow`, once: all earlier lines were sent. This batch is empty.
  bool is_caught_up = false;

  static constexpr auto kFields = field_list(
      field(1, "Records", &LogBatch::records), field(2, "End", &LogBatch::end),
      field(3, "Error", &LogBatch::error), field(4, "CaughtUp", &LogBatch::is_caught_up));
};

}  // namespace es::wire
