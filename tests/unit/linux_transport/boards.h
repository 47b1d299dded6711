#pragma once
// Two boards on one cable: processes in their own network namespaces, joined by a veth pair,
// without routes. Needs root and iproute2. Everything disappears with the processes.

#include <doctest.h>
#include <sched.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <string>

#include "tests/unit/skip.h"

namespace es::transport::test {

// A process in its own network namespace. It waits for start(), and exits with the result of the
// body.
class Board {
 public:
  // The body calls `signal_ready` at the point for which the test waits in wait_ready().
  using Body = std::function<int(const std::function<void()>& signal_ready)>;

  explicit Board(const Body& body) {
    std::array<int, 2> ready{}, go{};
    REQUIRE(pipe(ready.data()) == 0);
    REQUIRE(pipe(go.data()) == 0);
    std::fflush(stdout);
    pid_ = fork();
    REQUIRE(pid_ >= 0);
    if (pid_ == 0) {
      char byte = unshare(CLONE_NEWNET) == 0 ? 'y' : 'n';
      if (write(ready[1], &byte, 1) != 1 || read(go[0], &byte, 1) != 1) _exit(98);
      alarm(30);  // even if the parent dies
      _exit(body([&] { (void)!write(ready[1], "s", 1); }));
    }
    char byte = 0;
    namespaced_ = read(ready[0], &byte, 1) == 1 && byte == 'y';
    start_ = go[1];
    ready_ = ready[0];
    close(ready[1]);
    close(go[0]);
  }
  Board(const Board&) = delete;
  Board& operator=(const Board&) = delete;
  ~Board() {
    kill(pid_, SIGKILL);
    waitpid(pid_, nullptr, 0);
    close(start_);
    close(ready_);
  }

  bool namespaced() const { return namespaced_; }
  std::string pid() const { return std::to_string(pid_); }
  bool ip(const std::string& arguments) const {
    return std::system(
               ("nsenter -t " + pid() + " -n ip " + arguments + " >/dev/null 2>&1").c_str()) == 0;
  }
  void start() const { REQUIRE(write(start_, "g", 1) == 1); }
  bool wait_ready() const {  // false if the board ended first
    char byte = 0;
    return read(ready_, &byte, 1) == 1;
  }
  int result() {
    int status = 0;
    waitpid(pid_, &status, 0);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 99;
  }

 private:
  pid_t pid_ = -1;
  int start_ = -1;
  int ready_ = -1;
  bool namespaced_ = false;
};

inline bool can_make_boards() {
  const bool possible = geteuid() == 0 && std::system("ip -V >/dev/null 2>&1") == 0 &&
                        std::system("nsenter --version >/dev/null 2>&1") == 0;
  return !skipped_unless(possible, "network namespaces need root and iproute2");
}

inline bool can_connect(const Board& a, const Board& b) {
  const std::string cable =
      "ip link add es-lan netns " + a.pid() + " type veth peer name es-lan netns " + b.pid();
  const bool connected = a.namespaced() && b.namespaced() &&
                         std::system((cable + " >/dev/null 2>&1").c_str()) == 0 &&
                         a.ip("addr add 10.77.0.1/24 dev es-lan") && a.ip("link set es-lan up") &&
                         b.ip("addr add 10.77.0.2/24 dev es-lan") && b.ip("link set es-lan up");
  return !skipped_unless(connected, "this machine does not allow network namespaces");
}

}  // namespace es::transport::test
