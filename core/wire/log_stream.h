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

  static constexpr auto fields() {
    using L = LogRequest;
    return field_list(field(1, "Task", &L::task), field(2, "Follow", &L::follow),
                      field(3, "Tail", &L::tail), field(4, "Since", &L::since),
                      field(5, "Until", &L::until), field(6, "Stdout", &L::with_stdout),
                      field(7, "Stderr", &L::with_stderr), field(8, "PieceBytes", &L::chunk_bytes),
                      field(9, "SavedOnly", &L::saved_only));
  }
};

struct LogRecord {
  WallTime time;
  bool from_stderr = false;
  bool complete = true;  // false: the line continues in the next record of the same stream
  std::string text;      // without a newline; any bytes

  static constexpr auto fields() {
    using L = LogRecord;
    return field_list(field(1, "Time", &L::time), field(2, "Stderr", &L::from_stderr),
                      field(3, "Complete", &L::complete), field(4, "Text", &L::text));
  }
  bool operator==(const LogRecord&) const = default;
};

// One message of a node's reply.
struct LogBatch {
  std::vector<LogRecord> records;
  bool end = false;   // this is the last batch
  std::string error;  // with `end`: why output is missing; else empty
  // With `follow`, once: all earlier lines were sent. This batch is empty.
  bool is_caught_up = false;

  static constexpr auto fields() {
    using L = LogBatch;
    return field_list(field(1, "Records", &L::records), field(2, "End", &L::end),
                      field(3, "Error", &L::error), field(4, "CaughtUp", &L::is_caught_up));
  }
};

}  // namespace es::wire
