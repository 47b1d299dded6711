#include "services/shim/probe.h"

#include "services/shim/records.h"
#include "services/shim/runtime_call.h"
#include "services/shim/system_call.h"

namespace es::shim {

namespace {

constexpr int kProbeOutput = 4;
constexpr int kCannotProbe = 125;
constexpr size_t kOvertimeMs = 5'000;

// One probe, from the start of the engine until nothing of it runs any more.
class Supervision {
 public:
  Supervision(int child_signals, int pipe, size_t timeout_ms)
      : child_signals_(child_signals),
        pipe_(pipe),
        rest_{static_cast<long>(timeout_ms / 1'000),
              static_cast<long>(timeout_ms % 1'000) * 1'000'000} {}

  // Reaps only this child. Returns false after the timeout.
  bool await(int child, int& status) {
    while (wait_for(child, status, kNoHang) == 0) {
      pollfd fds[] = {{child_signals_, POLLIN, 0}, {pipe_, POLLIN, 0}};
      // Output without an end would keep poll() from ever timing out.
      if ((rest_.tv_sec == 0 && rest_.tv_nsec == 0) || poll(fds, 2, rest_) <= 0) return false;
      if (fds[0].revents != 0) take_signal(child_signals_);
      if (fds[1].revents != 0) read_output();
    }
    return true;
  }

  void pass_output_on() {
    read_output();
    write(kProbeOutput, output_.bytes().data, output_.bytes().size);
  }

 private:
  void read_output() {
    char piece[4096];
    const long size = read(pipe_, piece, sizeof piece);
    if (size > 0) output_.add({piece, static_cast<size_t>(size)});
  }

  const int child_signals_;
  const int pipe_;
  __kernel_old_timespec rest_;
  Text<1024> output_;  // fits into a pipe that nobody reads yet; the rest is dropped
};

}  // namespace

int run_probe(const Options& options, char** envp) {
  set_name("edgeswarm-probe");
  int ends[2];
  const int child_signals = static_cast<int>(open_child_signals());
  if (child_signals < 0 || become_subreaper() != 0 || close_on_exec(kTaskDirectory) != 0 ||
      close_on_exec(kProbeOutput) != 0 || make_pipe(ends) != 0 || make_nonblocking(ends[0]) != 0)
    return kCannotProbe;
  unlink_at(kTaskDirectory, options.probe_pid_file);
  const int engine = fork();
  if (engine < 0) return kCannotProbe;
  if (engine == 0) {
    lead_session();
    become_runtime(options, envp, ends[1], ends[1]);
  }
  Supervision supervision(child_signals, ends[0], options.probe_ms);
  int status = 0;
  bool is_in_time = supervision.await(engine, status);
  // A slow engine must still tell which process to kill.
  Supervision overtime(child_signals, -1, kOvertimeMs);
  if (!is_in_time && !overtime.await(engine, status)) send_signal(-engine, SIGKILL);
  // The engine leaves the check to this subreaper, so its number cannot belong to another process
  // yet.
  const int check = read_pid(kTaskDirectory, options.probe_pid_file);
  unlink_at(kTaskDirectory, options.probe_pid_file);
  if (check > 1) {
    const int group = group_of(check);
    if (is_in_time && status == 0) is_in_time = supervision.await(check, status);
    if (group > 1) send_signal(-group, SIGKILL);
    send_signal(-check, SIGKILL);  // timeout(1), for example, begins a group of its own
    if (!is_in_time)
      overtime.await(check, status);  // a zombie would keep the container from ending
  }
  supervision.pass_output_on();
  if (!is_in_time) send_signal(process_id(), SIGALRM);
  return check <= 1 && status == 0 ? kCannotProbe : exit_of_status(status).code;
}

}  // namespace es::shim
