#include "services/daemon/shim/runtime_call.h"

#include "services/daemon/shim/system_call.h"

namespace es::daemon::shim {

namespace {

constexpr int kCannotExecute = 127;
constexpr int kCannotHideMount = 126;

// crun refuses to run if cgroup v2 is mounted beside v1 and owns a controller. This hides that
// mount from crun, in a mount namespace that ends with crun. The mount above it becomes a slave, so
// that the host keeps it. If possible, all others stay shared, as a bind mount may need it.
bool hide_mount(const char* path) {
  Text<256> parent;
  parent.add(path);
  parent.add("/..");
  return unshare_mounts() == 0 &&
         (mount_propagation(parent.c_string(), MS_SLAVE | MS_REC) == 0 ||
          mount_propagation("/", MS_SLAVE | MS_REC) == 0) &&
         unmount_lazily(path) == 0;
}

// A failure is no reason to refuse the command, which then has the score of this shim.
void set_oom_score_adj(Bytes score) {
  const int file = open_at(AT_FDCWD, "/proc/self/oom_score_adj", O_WRONLY);
  if (file < 0) return;
  write(file, score.data, score.size);
  close(file);
}

void describe_failure(const Options& options, int wait_status, int errors, Reason& reason) {
  if (wait_status == kCannotHideMount << 8) {
    reason.add("cannot hide ");
    reason.add(options.hidden_mount);
    reason.add(" from the container runtime");
    return;
  }
  if (wait_status == kCannotExecute << 8) {
    reason.add("cannot execute ");
    reason.add(options.runtime[0]);
    return;
  }
  char buffer[kMaxReasonBytes];
  make_nonblocking(errors);
  const long n = read(errors, buffer, sizeof buffer);
  if (n > 0) {
    reason.add({buffer, static_cast<size_t>(n)});
    return;
  }
  reason.add(options.runtime[0]);
  reason.add(" failed without output, wait status ");
  reason.add_number(static_cast<uint64_t>(wait_status));
}

}  // namespace

void exec_runtime(const Options& options, char** envp, int output_end, int error_end) {
  set_signal_mask(0);
  reset_scheduling();
  if (options.oom_score_adj != nullptr) set_oom_score_adj(bytes_of(options.oom_score_adj));
  duplicate(output_end, 1);
  duplicate(error_end, 2);
  if (options.hidden_mount != nullptr && !hide_mount(options.hidden_mount))
    exit_process(kCannotHideMount);
  execute(options.runtime[0], options.runtime, envp);
  exit_process(kCannotExecute);
}

int run_runtime(const Options& options, char** envp, int output_end, int error_end, int errors,
                Reason& reason) {
  const int child = fork();
  if (child == 0) exec_runtime(options, envp, output_end, error_end);
  close(output_end);
  close(error_end);
  if (child < 0) {
    reason.add("cannot create a process for the container runtime");
    return -1;
  }
  int status = 0;
  wait_for(child, status, 0);
  if (status != 0) {
    describe_failure(options, status, errors, reason);
    return -1;
  }
  const int pid = read_pid(kTaskDirectory, "pid");
  if (pid <= 0) reason.add("the container runtime did not write a process ID");
  return pid;
}

}  // namespace es::daemon::shim
