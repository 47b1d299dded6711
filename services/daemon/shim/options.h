#pragma once
// The command line of the shim; see docs/internals/formats/shim.md. It contains no secrets; those
// are in the bundle.

#include <stddef.h>
#include <stdint.h>

namespace es::daemon::shim {

// File descriptors that the daemon opens before it starts the shim.
constexpr int kTaskDirectory = 3;  // locked with flock as long as the shim runs
constexpr int kLogDirectory = 4;
constexpr int kStartingPipe = 5;   // closed once `started` or `exit` has been written
constexpr int kConsoleSocket = 6;  // only with --terminal
// Only for a task with a network. The shim holds it open for the next daemon.
constexpr int kDnsSocket = 7;
// Only for a task that binds the API. The shim holds it open for the next daemon.
constexpr int kApiSocket = 8;
// The shim opens this one, for `docker attach`: what is written there is the container's input.
constexpr int kInput = 32;

// The daemon checks the same ranges. The minimum must exceed SegmentedLog's buffer, which is
// written to one segment.
constexpr size_t kMinSegmentBytes = 16 << 10;
constexpr size_t kMaxSegmentBytes = 1 << 30;
constexpr size_t kMaxSegments = 16;

// Must exceed the daemon's limit of one day, and fit into 32 bits.
constexpr size_t kMaxProbeTimeoutMs = 1 << 30;

struct Options {
  bool is_exec = false;   // run a command for a client
  bool is_guard = false;  // lift the limits in the files of `runtime` when the daemon ends
  bool is_fence = false;  // watch a lease; `runtime` has the directory of a cgroup
  // 1..kMaxProbeTimeoutMs: run a probe with this timeout; 0: monitor a container.
  size_t probe_timeout_ms = 0;
  // 1..kMaxProbeTimeoutMs: freeze the cgroups whose files are in `runtime` for at most so long.
  size_t freeze_timeout_ms = 0;
  const char* probe_pid_file = "";   // in the task's directory; the OCI runtime writes it
  size_t segment_bytes = 1 << 20;    // kMinSegmentBytes..kMaxSegmentBytes
  size_t segments = 2;               // 0..kMaxSegments; 0: no output is kept
  const char* oom_events = nullptr;  // cgroup file with a line "oom_kill N"
  bool has_terminal = false;         // the container's output comes from a terminal
  // The offsets of the segments that earlier containers of the task have left, ascending.
  uint64_t old_segments[kMaxSegments] = {};
  size_t old_segment_count = 0;
  const char* journal_fields = nullptr;  // not null: the output also goes to the journal
  // The container's standard input stays open, without data.
  bool has_input = false;
  const char* oom_score_adj = nullptr;  // for the runtime, as text; null: that of the shim
  const char* hidden_mount = nullptr;   // unmounted in the runtime's own mount namespace
  char** words = nullptr;               // the whole command line, for parse_source()
  char** runtime = nullptr;             // what to run, zero-terminated; argv[0] is an absolute path
};

// Returns false if the command line is invalid.
bool parse_options(char** argv, Options& out);

// The source of a bind mount, from --source=OFFSET:PATH or --data-source=OFFSET:PATH.
struct BindSource {
  const char* path = nullptr;
  size_t options_offset = 0;    // in config.json
  bool may_hold_state = false;  // --data-source
};

// Returns false if `word` is another option, or invalid.
bool parse_source(const char* word, BindSource& out);

// Followed by the source of a bind mount whose propagation is "shared", or "slave".
constexpr const char* kSharedSourceOption = "--shared-source=";
constexpr const char* kSlaveSourceOption = "--slave-source=";
// Followed by a directory to create, with its parents, before the options after it are checked.
constexpr const char* kCreateSourceOption = "--create-source=";

}  // namespace es::daemon::shim
