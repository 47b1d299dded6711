#include "services/daemon/shim/modes.h"
#include "services/daemon/shim/records.h"
#include "services/daemon/shim/runtime_call.h"
#include "services/daemon/shim/system_call.h"

namespace es::daemon::shim {

namespace {

constexpr int kProbeOutput = 4;
constexpr int kCannotProbe = 125;
// As under Docker, the start of a check has a timeout of its own, because it is not the task's fault
// if the OCI runtime is slow on a busy board.
constexpr size_t kStartTimeoutMs = 30'000;
// A killed process has this time to exit.
constexpr size_t kKillTimeoutMs = 5'000;

// One probe, from the start of the OCI runtime until nothing of it runs any more.
class ProbeSupervisor {
 public:
  ProbeSupervisor(int child_signals, int pipe, size_t timeout_ms)
      : child_signals_(child_signals), pipe_(pipe) {
    set_timeout(timeout_ms);
  }

  void set_timeout(size_t timeout_ms) {
    remaining_ = {static_cast<long>(timeout_ms / 1'000),
                  static_cast<long>(timeout_ms % 1'000) * 1'000'000};
  }

  // Reaps only this child. Returns false after the timeout.
  bool await(int child, int& status) {
    while (wait_for(child, status, kNoHang) == 0) {
      pollfd fds[] = {{child_signals_, POLLIN, 0}, {pipe_, POLLIN, 0}};
      // Output without an end would keep poll() from ever timing out.
      if ((remaining_.tv_sec == 0 && remaining_.tv_nsec == 0) || poll(fds, 2, remaining_) <= 0)
        return false;
      if (fds[0].revents != 0) read_signal(child_signals_);
      if (fds[1].revents != 0) read_output();
    }
    return true;
  }

  void forward_output() {
    read_output();
    write(kProbeOutput, output_.bytes().data, output_.bytes().size);
  }

 private:
  void read_output() {
    char chunk[4096];
    const long size = read(pipe_, chunk, sizeof chunk);
    if (size > 0) output_.add({chunk, static_cast<size_t>(size)});
  }

  const int child_signals_;
  const int pipe_;
  __kernel_old_timespec remaining_{};
  Text<4096> output_;  // fits into a pipe that nobody reads yet; the rest is dropped
};

// Waits for a child that has got SIGKILL, unless it has been reaped already.
void reap_killed(int child_signals, int child) {
  int status = 0;
  ProbeSupervisor(child_signals, -1, kKillTimeoutMs).await(child, status);
}

}  // namespace

int run_probe(const Options& options, char** envp) {
  set_name("edgeswarm-probe");
  int ends[2];
  const int child_signals = static_cast<int>(open_child_signals());
  if (child_signals < 0 || become_subreaper() != 0 || close_on_exec(kTaskDirectory) != 0 ||
      close_on_exec(kProbeOutput) != 0 || make_pipe(ends) != 0 || make_nonblocking(ends[0]) != 0)
    return kCannotProbe;
  unlink_at(kTaskDirectory, options.probe_pid_file);
  const int runtime = fork();
  if (runtime < 0) return kCannotProbe;
  if (runtime == 0) {
    become_session_leader();
    exec_runtime(options, envp, ends[1], ends[1]);
  }
  ProbeSupervisor supervisor(child_signals, ends[0], kStartTimeoutMs);
  int status = 0;
  bool is_in_time = supervisor.await(runtime, status);
  supervisor.set_timeout(options.probe_timeout_ms);
  if (!is_in_time) {
    send_signal(-runtime, SIGKILL);
    reap_killed(child_signals, runtime);
  }
  // The OCI runtime leaves the check to this subreaper, so its PID cannot have been reused yet.
  const int check = read_pid(kTaskDirectory, options.probe_pid_file);
  unlink_at(kTaskDirectory, options.probe_pid_file);
  if (check > 1) {
    const int group = group_of(check);
    if (is_in_time && status == 0) is_in_time = supervisor.await(check, status);
    if (group > 1) send_signal(-group, SIGKILL);
    send_signal(-check, SIGKILL);  // timeout(1), for example, begins a group of its own
    if (!is_in_time || status != 0) reap_killed(child_signals, check);
  }
  // A zombie keeps its container from ending, and not every process 1 reaps those that it inherits.
  reap_children(0, status);
  supervisor.forward_output();
  if (!is_in_time) send_signal(process_id(), SIGALRM);
  return check <= 1 && status == 0 ? kCannotProbe : exit_of_status(status).code;
}

}  // namespace es::daemon::shim
