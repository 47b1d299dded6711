#pragma once
// SegmentedLog: writes the output of a task to files that are named by the offset of their first
// byte. It keeps the newest `segments` files; if there are to be none, it drops the output.
// docs/internals/formats/shim.md describes the frames.

#include <stddef.h>
#include <stdint.h>

#include "services/daemon/shim/journal.h"
#include "services/daemon/shim/options.h"
#include "services/daemon/shim/text.h"

namespace es::daemon::shim {

class SegmentedLog {
 public:
  // `directory` stays open as long as the log is used. Returns false if the options ask for the
  // journal, and there is none.
  bool open(int directory, const Options& options);

  // Adds one chunk of a line. `stream` is 'o' or 'e'; `complete`: the line ends here.
  void append(char stream, bool complete, int64_t time_ns, Bytes text);
  void flush();

  // Bytes that could not be written. A full disk does not stop a task.
  uint64_t lost_bytes() const { return lost_bytes_; }

 private:
  void continue_segment();
  void start_segment();
  void add_frame(char stream, bool complete, int64_t time_ns, Bytes text);

  // All zero until open(), so that the object needs no space in the executable.
  int directory_ = 0;
  size_t segment_bytes_ = 0;
  size_t segments_ = 0;
  int fd_ = 0;           // of the newest segment; negative if it could not be created
  size_t size_ = 0;      // of the newest segment
  uint64_t offset_ = 0;  // of the next byte, since the task began
  uint64_t lost_bytes_ = 0;
  bool has_lost_end_ = false;  // the next write begins with a line that says so
  size_t notice_bytes_ = 0;    // the size of that line's frame
  Journal journal_;
  uint64_t starts_[kMaxSegments] = {};  // of the segments that exist, oldest first
  size_t start_count_ = 0;
  Text<8192> pending_;  // complete frames; must hold the longest one
};

}  // namespace es::daemon::shim
