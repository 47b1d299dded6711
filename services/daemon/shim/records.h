#pragma once
// Writes `started` and `exit`, two small text files in the task's directory that outlive all
// processes. Each is created through a rename. docs/internals/formats/shim.md describes their
// lines.

#include <stdint.h>

#include "services/daemon/shim/text.h"

namespace es::daemon::shim {

// Longer error messages are cut off. The exit record reserves this much space for each task.
constexpr size_t kMaxReasonBytes = 1024;
using Reason = Text<kMaxReasonBytes>;

// Reserves disk space for the exit record, so that the exit code is not lost on a full disk.
void reserve_exit_record(int directory);

// Writes the shim's process id, for a daemon that finds the directory locked.
void write_shim_record(int directory);
void write_started_record(int directory, int pid, bool is_stateful);

struct Exit {
  int code = 0;    // 128 + signal if a signal ended it
  int signal = 0;  // 0: none
  int64_t oom_kills = 0;
  bool stayed_within_limit = false;  // false if the kernel does not tell
  uint64_t lost_log_bytes = 0;
  const Reason* start_error = nullptr;  // set if the container never ran
};

Exit exit_of_status(int wait_status);
void write_exit_record(int directory, const Exit& exit);

// Sets `oom_kills` and `stayed_within_limit` from a cgroup's file, unless it cannot be read.
void read_oom_events(const char* path, Exit& exit);

// Returns the process id that the runtime wrote, or -1.
int read_pid(int directory, const char* name);

}  // namespace es::daemon::shim
