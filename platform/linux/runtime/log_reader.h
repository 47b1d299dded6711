#pragma once
// LogReader: reads the output of a task from the files that its shim writes. A position in the
// output is the number of bytes since the start of the task, and stays valid when files are added
// or removed. Every call checks the disk again, so a reader can follow a running task.

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/base/time.h"

namespace es::runtime {

struct LogLine {
  uint64_t offset = 0;  // position of its first byte
  WallTime time;
  bool from_stderr = false;
  bool complete = true;  // false: continues in the next chunk of the same stream
  std::string text;      // without a newline; any bytes
};

class LogReader {
 public:
  // `directory`: from ContainerRuntime::log_directory(). If it does not exist (yet), there is
  // nothing to read.
  explicit LogReader(std::string directory) : directory_(std::move(directory)) {}

  struct Batch {
    std::vector<LogLine> lines;
    uint64_t next_offset = 0;  // where to continue; with no lines: retry later
    bool gap = false;          // output before `lines` is missing, for example after rotation
  };
  // Returns the lines from `offset` on, from at most `max_bytes` of files. Pre: max_bytes >=
  // kMinReadBytes, so that a line fits. Errors: kIo.
  Result<Batch> read(uint64_t offset, size_t max_bytes = 64 << 10) const;
  static constexpr size_t kMinReadBytes = 8 << 10;  // must be at least kMaxFrameBytes

  struct Tail {
    uint64_t offset = 0;  // where the lines begin; 0 if the log has fewer than were requested
    size_t lines = 0;
  };
  // Finds the last `lines` lines. Pre: lines <= kMaxTail. Errors: kIo.
  Result<Tail> tail(size_t lines) const;
  // tail() looks no further back than this, because it blocks. Above a log in memory, and at most a
  // quarter of a second on a slow card.
  static constexpr uint64_t kMaxTailBytes = 4 << 20;
  static constexpr size_t kMaxTail = 100'000;  // tail() keeps 8 bytes per line in memory

 private:
  std::string directory_;
};

}  // namespace es::runtime
