#pragma once
// LineStream: reads one of the container's two output pipes. It collects bytes up to a newline,
// like Docker, and passes lines to the log. A line that is longer than the buffer is split.

#include <stddef.h>

#include "services/shim/segmented_log.h"

namespace es::shim {

class LineStream {
 public:
  // Takes ownership of the reading end of a pipe; `name` is 'o' or 'e'.
  void open(char name, int fd);

  int fd() const { return fd_; }  // -1 once the other end is closed

  // Reads once. False if there was nothing to read.
  bool pump(SegmentedLog& log);

 private:
  void take_lines(SegmentedLog& log, size_t searched);

  // All zero until open(), so that the object needs no space in the executable.
  char name_ = 0;
  int fd_ = 0;
  size_t used_ = 0;
  char buffer_[4096] = {};  // the size is part of the log format
};

}  // namespace es::shim
