// Old kernels, and processes at their limits: a seccomp filter in a thread makes
// pidfd_open(2) fail.

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <filesystem>
#include <fstream>
#include <future>
#include <iterator>

#include "doctest/doctest.h"
#include "tests/unit/linux_runtime/sandbox.h"

namespace es::runtime {

namespace {

// From now on pidfd_open fails with `error` for all processes except `allowed` (0: for all).
bool forbid_pidfd_open(int error, pid_t allowed) {
  sock_filter code[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_pidfd_open, 0, 3),
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, args[0])),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, static_cast<uint32_t>(allowed), 1, 0),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | static_cast<uint32_t>(error)),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  };
  const sock_fprog program{static_cast<unsigned short>(std::size(code)), code};
  return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
         prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}

// Runs `body` in a thread, because a filter cannot be removed; it covers only that thread and what
// it starts. A forked child could wait forever for a lock that another thread held at the fork.
int in_thread(const std::function<int()>& body) {
  return std::async(std::launch::async, body).get();
}

bool has_process_with(const std::string& words) {
  const auto holds = [&](const std::filesystem::directory_entry& process) {
    std::ifstream file(process.path() / "cmdline");
    std::string line;
    std::getline(file, line);  // an iterator would throw if the process has just ended
    return line.find(words) != std::string::npos;
  };
  return std::any_of(std::filesystem::directory_iterator("/proc"), {}, holds);
}

ES_CONTAINER_TEST("a kernel before 5.3 is refused when the runtime is opened") {
  Sandbox sandbox;
  const int result = in_thread([&] {
    if (!forbid_pidfd_open(ENOSYS, 0)) return 2;
    const auto opened = ContainerRuntime::open(sandbox.event_loop(), sandbox.options());
    return !opened.ok() && opened.error().message.find("Linux 5.3 or later is required") !=
                               std::string::npos
               ? 0
               : 1;
  });
  CHECK(result == 0);
}

ES_CONTAINER_TEST("a container that the daemon cannot watch does not run") {
  Sandbox sandbox;
  const auto config = sandbox.script("sleep 1000");
  const int result = in_thread([&] {
    if (!forbid_pidfd_open(EMFILE, getpid())) return 2;
    sandbox.runtime().start(config);
    if (!sandbox.wait_until([&] { return sandbox.failed(config.task) != nullptr; })) return 3;
    if (sandbox.failed(config.task)->reason.find("Too many open files") == std::string::npos)
      return 4;
    return sandbox.wait_until([&] { return !has_process_with(config.task.to_string()); }) ? 0 : 5;
  });
  CHECK(result == 0);
}

}  // namespace

}  // namespace es::runtime
