// edgeswarm-shim: the monitor of one task. It is the parent of the container, keeps its output, and
// records how it ended. It does not need the daemon, never kills the container, and ends with
// it. docs/internals/formats/shim.md is its manual.

#include <stddef.h>

#include "services/daemon/shim/bind_sources.h"
#include "services/daemon/shim/init.h"
#include "services/daemon/shim/modes.h"
#include "services/daemon/shim/options.h"
#include "services/daemon/shim/records.h"
#include "services/daemon/shim/runtime_call.h"
#include "services/daemon/shim/segmented_log.h"
#include "services/daemon/shim/system_call.h"

namespace es::daemon::shim {
namespace {

// LineStream: reads one of the container's two output pipes. It collects bytes up to a newline,
// like Docker, and passes lines to the log. A line that is longer than the buffer is split.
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

void LineStream::open(char name, int fd) {
  name_ = name;
  fd_ = fd;
  make_nonblocking(fd);  // so that the rest can be read after the container has ended
}

bool LineStream::pump(SegmentedLog& log) {
  if (fd_ < 0) return false;
  const long n = read(fd_, buffer_ + used_, sizeof buffer_ - used_);
  if (n == -EAGAIN) return false;
  if (n <= 0) {
    close(fd_);
    fd_ = -1;
    if (used_ > 0) log.append(name_, false, now_ns(), {buffer_, used_});
    used_ = 0;
    log.flush();
    return false;
  }
  const size_t searched = used_;
  used_ += static_cast<size_t>(n);
  take_lines(log, searched);
  log.flush();
  return true;
}

void LineStream::take_lines(SegmentedLog& log, size_t searched) {
  const int64_t time = now_ns();
  size_t begin = 0;
  for (size_t i = searched; i < used_; ++i) {
    if (buffer_[i] != '\n') continue;
    log.append(name_, true, time, {buffer_ + begin, i - begin});
    begin = i + 1;
  }
  if (begin == 0 && used_ == sizeof buffer_) {
    log.append(name_, false, time, {buffer_, used_});
    begin = used_;
  }
  used_ -= begin;
  memmove(buffer_, buffer_ + begin, used_);
}

// The terminal of a container. The OCI runtime creates it inside the container, connects to a
// socket of the daemon, and passes the outer end through it (runc's "console socket"). The shim
// keeps that end open while the container runs, and reads the output from it.

// The structs iovec, msghdr, and cmsghdr with one descriptor, as in <sys/socket.h>.
struct IoVec {
  void* bytes;
  size_t size;
};
struct MsgHdr {
  void* name;
  int name_size;
  IoVec* parts;
  size_t part_count;
  void* control;
  size_t control_size;
  unsigned flags;
};
struct RightsCmsg {
  size_t size;
  int level;
  int type;
  int descriptor;
};
constexpr int kSocketLevel = 1;            // SOL_SOCKET
constexpr int kRights = 1;                 // SCM_RIGHTS
constexpr long kCloseOnExec = 0x40000000;  // MSG_CMSG_CLOEXEC

// Receives the descriptor that the OCI runtime sent before it ended; -1 if there is none.
int receive_terminal(int socket) {
  make_nonblocking(socket);
  const int connection = static_cast<int>(raw_syscall(__NR_accept4, socket, 0, 0, O_CLOEXEC));
  if (connection < 0) return -1;
  char name[64];  // of the terminal; not used
  IoVec part{name, sizeof name};
  RightsCmsg rights{};
  MsgHdr message{nullptr, 0, &part, 1, &rights, sizeof rights, 0};
  const long received = raw_syscall(__NR_recvmsg, connection, address(&message), kCloseOnExec);
  close(connection);
  const bool has_descriptor = received >= 0 && message.control_size > 0 &&
                              rights.level == kSocketLevel && rights.type == kRights;
  return has_descriptor ? rights.descriptor : -1;
}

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

// The tunnel of a VPN ends with its process, and its guests would then take the plain route. The daemon
// removes the interface, but may not be running. The DNS socket is in the namespace of the container.
void disconnect_guests() {
  constexpr long kSetInterfaceFlags = 0x8914;  // SIOCSIFFLAGS
  const int marker = open_at(kTaskDirectory, "shared-network", O_RDONLY);
  if (marker < 0) return;
  close(marker);
  static constexpr char kRequest[40] = "eth0";  // This is a struct ifreq without IFF_UP.
  raw_syscall(__NR_ioctl, kDnsSocket, kSetInterfaceFlags, address(kRequest));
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
  if (options.is_guard) return run_guard(options);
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
  int out[2] = {};
  int err[2] = {};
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
  disconnect_guests();
  read_oom_events(options.oom_events, exit);
  exit.lost_log_bytes = log.lost_bytes();
  write_exit_record(kTaskDirectory, exit);
  return 0;
}

}  // namespace

}  // namespace es::daemon::shim

// The kernel puts these on the stack: argc, argv…, 0, envp…, 0.
extern "C" [[noreturn]] __attribute__((used)) void shim_entry(long* stack) {
  char** argv = reinterpret_cast<char**>(stack + 1);
  es::daemon::shim::exit_process(es::daemon::shim::run(argv, argv + stack[0] + 1));
}
