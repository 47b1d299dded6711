#include "services/shim/probe.h"

#include "services/shim/records.h"
#include "services/shim/runtime_call.h"
#include "services/shim/system_call.h"

namespace es::shim {

namespace {

constexpr int kProbeOutput = 4;
constexpr int kCannotProbe = 125;

// The first bytes fit into a pipe that nobody reads yet. The rest is dropped.
using FirstBytes = Text<1024>;

void read_output(int pipe, FirstBytes& output) {
  char piece[4096];
  const long size = read(pipe, piece, sizeof piece);
  if (size > 0) output.add({piece, static_cast<size_t>(size)});
}

// Returns false after the timeout.
bool await_engine(int engine, int child_signals, int pipe, size_t timeout_ms, FirstBytes& output,
                  int& status) {
  __kernel_old_timespec rest{static_cast<long>(timeout_ms / 1'000),
                             static_cast<long>(timeout_ms % 1'000) * 1'000'000};
  while (!collect_children(engine, status)) {
    pollfd fds[] = {{child_signals, POLLIN, 0}, {pipe, POLLIN, 0}};
    // Output without an end would keep poll() from ever timing out.
    if ((rest.tv_sec == 0 && rest.tv_nsec == 0) || poll(fds, 2, rest) <= 0) return false;
    if (fds[0].revents != 0) take_signal(child_signals);
    if (fds[1].revents != 0) read_output(pipe, output);
  }
  return true;
}

// crun leaves the probe in the engine's process group. runc makes it the leader of a new one.
void kill_processes(int engine, const char* pid_file) {
  if (const int leader = read_pid(kTaskDirectory, pid_file); leader > 1)
    send_signal(-leader, SIGKILL);
  send_signal(-engine, SIGKILL);
  unlink_at(kTaskDirectory, pid_file);
}

}  // namespace

int run_probe(const Options& options, char** envp) {
  set_name("edgeswarm-probe");
  int ends[2];
  const int child_signals = static_cast<int>(open_child_signals());
  if (child_signals < 0 || close_on_exec(kTaskDirectory) != 0 || close_on_exec(kProbeOutput) != 0 ||
      make_pipe(ends) != 0 || make_nonblocking(ends[0]) != 0)
    return kCannotProbe;
  const int engine = fork();
  if (engine < 0) return kCannotProbe;
  if (engine == 0) {
    lead_session();
    become_runtime(options, envp, ends[1], ends[1]);
  }
  FirstBytes output;
  int status = 0;
  const bool has_ended =
      await_engine(engine, child_signals, ends[0], options.probe_ms, output, status);
  kill_processes(engine, options.probe_pid_file);
  read_output(ends[0], output);
  write(kProbeOutput, output.bytes().data, output.bytes().size);
  if (!has_ended) send_signal(process_id(), SIGALRM);
  return exit_of_status(status).code;
}

}  // namespace es::shim
