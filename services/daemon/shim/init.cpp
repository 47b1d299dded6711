#include "services/daemon/shim/init.h"

#include "services/daemon/shim/records.h"
#include "services/daemon/shim/system_call.h"
#include "services/daemon/shim/text.h"

namespace es::daemon::shim {

namespace {

constexpr const char* kInitPath = "/sbin/docker-init";
constexpr const char* kPathVariable = "PATH=";
constexpr const char* kDefaultDirectories =
    "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
constexpr size_t kMaxPathBytes = 4096;  // PATH_MAX

constexpr uint64_t mask_of(int signal) { return uint64_t{1} << (signal - 1); }

// All signals except those that the kernel sends a process for its own faults.
constexpr uint64_t kForwarded =
    ~(mask_of(SIGILL) | mask_of(SIGTRAP) | mask_of(SIGABRT) | mask_of(SIGBUS) | mask_of(SIGFPE) |
      mask_of(SIGSEGV) | mask_of(SIGSYS));

Bytes directories_of(char** envp) {
  for (; *envp != nullptr; ++envp) {
    if (const Bytes directories = after_prefix(bytes_of(*envp), bytes_of(kPathVariable));
        directories.data)
      return directories;
  }
  return bytes_of(kDefaultDirectories);
}

// Like execvp(3): searches PATH for a name without a slash. Returns only if nothing can be
// executed.
void execute_by_name(char** command, char** envp) {
  const Bytes name = bytes_of(command[0]);
  for (size_t i = 0; i < name.size; ++i) {
    if (name.data[i] == '/') {
      execute(command[0], command, envp);
      return;
    }
  }
  const Bytes directories = directories_of(envp);
  for (size_t begin = 0, end = 0; begin <= directories.size; begin = end + 1) {
    for (end = begin; end < directories.size && directories.data[end] != ':';) ++end;
    Text<kMaxPathBytes> path;
    path.add({directories.data + begin, end - begin});
    if (end > begin) path.add('/');
    path.add(name);
    execute(path.c_string(), command, envp);
  }
}

[[noreturn]] void exec_command(char** command, char** envp, uint64_t signals) {
  // Use a new process group, which also gets the terminal, if there is one. Otherwise the init
  // would get signals that the command sends to its group, and forward them to the command.
  become_group_leader();
  set_signal_mask(signals);
  execute_by_name(command, envp);
  Text<512> failure;
  failure.add("docker-init: cannot execute ");
  failure.add(command[0]);
  failure.add('\n');
  write(2, failure.bytes().data, failure.bytes().size);
  exit_process(127);
}

// Process 1 signals all others of its PID namespace at once. In the node's namespace, it must not.
int pause_until_stopped() {
  int status = 0;
  long signal = 0;
  while ((signal = next_signal(kForwarded)) <= 0 || signal == SIGCHLD) reap_children(0, status);
  if (raw_syscall(__NR_getpid) != 1) return 0;
  for (send_signal(-1, signal); raw_syscall(__NR_kill, -1, 0) == 0; reap_children(0, status)) {
    __kernel_old_timespec interval{0, 50'000'000};
    poll(nullptr, 0, interval);
  }
  return 0;
}

}  // namespace

bool is_init(const char* name) {
  return after_prefix(bytes_of(name), bytes_of(kInitPath)).data != nullptr;
}

int run_init(char** command, char** envp) {
  const uint64_t signals = set_signal_mask(kForwarded);
  if (after_prefix(bytes_of(command[0]), bytes_of("--pause")).data) return pause_until_stopped();
  const int child = fork();
  if (child == 0) exec_command(command, envp, signals);
  if (child < 0) return 127;
  for (;;) {
    const long signal = next_signal(kForwarded);
    int status = 0;
    if (signal == SIGCHLD && reap_children(child, status)) return exit_of_status(status).code;
    if (signal > 0 && signal != SIGCHLD) send_signal(child, signal);
  }
}

}  // namespace es::daemon::shim
