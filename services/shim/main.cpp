// edgeswarm-shim: the monitor of one task. It is the parent of the container, keeps its output, and
// records how it ended. It does not need the daemon, never kills the container, and ends with
// it. docs/formats/shim.md is its manual.

#include "services/shim/bind_sources.h"
#include "services/shim/init.h"
#include "services/shim/line_stream.h"
#include "services/shim/modes.h"
#include "services/shim/options.h"
#include "services/shim/records.h"
#include "services/shim/runtime_call.h"
#include "services/shim/segmented_log.h"
#include "services/shim/system_call.h"
#include "services/shim/terminal.h"

namespace es::shim {

namespace {

constexpr int kMaxFinalReads = 1024;  // more than it takes to empty a pipe of 1 MiB

SegmentedLog log;
LineStream task_output;
LineStream task_errors;

// Reads both pipes until the process has ended and they are empty. Returns the process's wait
// status.
int watch(int pid, int child_signals) {
  int status = 0;
  // Reap children before the first wait, because the process may already have ended. This also
  // reaps processes that the OCI runtime left to this subreaper.
  for (bool ended = reap_children(pid, status); !ended;) {
    pollfd fds[] = {
        {child_signals, POLLIN, 0}, {task_output.fd(), POLLIN, 0}, {task_errors.fd(), POLLIN, 0}};
    poll(fds, 3);
    if (fds[1].revents != 0) task_output.pump(log);
    if (fds[2].revents != 0) task_errors.pump(log);
    if (fds[0].revents == 0) continue;
    read_signal(child_signals);
    ended = reap_children(pid, status);
  }
  // In the node's PID namespace, other processes of the container may go on writing.
  for (int reads = 0; reads < kMaxFinalReads; ++reads) {
    const bool has_output = task_output.pump(log);
    if (!task_errors.pump(log) && !has_output) break;
  }
  return status;
}

bool expose_input(int fd) {
  return duplicate(fd, kInput) >= 0 && close_on_exec(kInput) == 0 && make_nonblocking(kInput) == 0;
}

// Gives the container a standard input that stays open, also while no client is attached.
bool open_input() {
  int ends[2];
  return make_pipe(ends) == 0 && duplicate(ends[0], 0) >= 0 && expose_input(ends[1]);
}

void start_failed(const Reason& reason) {
  Exit exit;
  exit.code = 127;
  exit.start_error = &reason;
  write_exit_record(kTaskDirectory, exit);
}

int run(char** argv, char** envp) {
  if (is_init(argv[0]))
    return argv[1] == nullptr || argv[2] == nullptr ? 2 : run_init(argv + 2, envp);
  Options options;
  if (!parse_options(argv, options)) return 2;
  if (options.probe_timeout_ms != 0) return run_probe(options, envp);
  if (options.freeze_timeout_ms != 0) return run_freeze(options);
  if (options.is_fence) return run_fence(options);
  if (options.is_exec) return run_exec(options, envp);
  // At a shutdown, init sends SIGTERM and SIGHUP to all processes. Without the shim, the program
  // would get SIGPIPE for its next line of output.
  set_signal_mask(~uint64_t{0});
  if (close_on_exec(kTaskDirectory) != 0 || close_on_exec(kLogDirectory) != 0 ||
      close_on_exec(kStartingPipe) != 0 ||
      (options.has_terminal && close_on_exec(kConsoleSocket) != 0)) {
    return 2;
  }
  close_on_exec(kDnsSocket);  // if there is one
  close_on_exec(kApiSocket);  // the same
  set_name("edgeswarm-shim");
  write_shim_record(kTaskDirectory);
  reserve_exit_record(kTaskDirectory);

  Reason reason;
  int out[2];
  int err[2];
  const int child_signals = static_cast<int>(open_child_signals());
  if (child_signals < 0 || become_subreaper() != 0 || make_pipe(out) != 0 || make_pipe(err) != 0 ||
      (options.has_input && !open_input())) {
    reason.add("cannot start the shim: not enough file descriptors or memory");
    start_failed(reason);
    return 1;
  }
  if (!log.open(kLogDirectory, options)) {
    reason.add("this node does not run journald: start it, or use another log driver");
    start_failed(reason);
    return 1;
  }
  bool is_stateful = false;
  if (!prepare_bind_mounts(options, is_stateful, reason)) {
    start_failed(reason);
    return 1;
  }
  const int pid = run_runtime(options, envp, out[1], err[1], err[0], reason);
  if (pid <= 0) {
    start_failed(reason);
    return 1;
  }
  task_output.open('o', options.has_terminal ? receive_terminal(kConsoleSocket) : out[0]);
  if (options.has_terminal) expose_input(task_output.fd());
  task_errors.open('e', err[0]);
  write_started_record(kTaskDirectory, pid, is_stateful);
  close(kStartingPipe);

  Exit exit = exit_of_status(watch(pid, child_signals));
  exit.oom_kills = read_oom_kills(options.oom_events);
  exit.lost_log_bytes = log.lost_bytes();
  write_exit_record(kTaskDirectory, exit);
  return 0;
}

}  // namespace

}  // namespace es::shim

// The kernel puts these on the stack: argc, argv…, 0, envp…, 0.
extern "C" [[noreturn]] __attribute__((used)) void shim_entry(long* stack) {
  char** argv = reinterpret_cast<char**>(stack + 1);
  es::shim::exit_process(es::shim::run(argv, argv + stack[0] + 1));
}
