#pragma once
// Journal: sends the output of a task to systemd-journald, one datagram for each line
// (https://systemd.io/JOURNAL_NATIVE_PROTOCOL).

#include "services/daemon/shim/text.h"

namespace es::daemon::shim {

class Journal {
 public:
  // `fields`: lines "NAME=VALUE\n" for each entry; must stay valid. Returns false if there is no
  // journal, or no socket is free.
  bool open(const char* fields);

  // Does nothing before open(). `text` has no newline. Waits for a busy journal, but drops the
  // line if the journal is stuck or gone.
  void send(char stream, bool complete, Bytes text);

 private:
  // All zero until open(), so that the object needs no space in the executable.
  Bytes fields_;
  int fd_ = 0;
  bool is_stuck_ = false;  // the last line was dropped, so the next one does not wait
};

}  // namespace es::daemon::shim
