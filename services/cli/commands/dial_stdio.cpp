// `edgeswarm system dial-stdio`: the end on the board of a connection over ssh, for our client and
// for Docker's.

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>

#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/cli/args/syntax.h"
#include "services/cli/client/endpoint.h"
#include "services/cli/commands/all.h"

namespace es::cli {

namespace {

// Never blocks on the daemon, which may not read until its output has been read.
class StdioRelay {
 public:
  explicit StdioRelay(int daemon) : daemon_(daemon) {}

  // Returns when the daemon has closed the connection, or nobody reads the output any more.
  Status run() {
    for (;;) {
      std::array all{
          pollfd{daemon_, static_cast<short>(unsent_.empty() ? POLLIN : POLLIN | POLLOUT), 0},
          pollfd{has_input_ && unsent_.empty() ? STDIN_FILENO : -1, POLLIN, 0},
          pollfd{STDOUT_FILENO, 0, 0}};
      if (poll(all.data(), all.size(), -1) < 0 && errno != EINTR) return os::os_error("poll");
      if (all[2].revents != 0) return {};
      if (all[1].revents != 0) read_input();
      if (!unsent_.empty()) send_input();
      if ((all[0].revents & ~POLLOUT) == 0) continue;
      const ssize_t length = read(daemon_, output_.data(), output_.size());
      if (length <= 0) return {};
      if (!os::write_all(STDOUT_FILENO, {output_.data(), static_cast<size_t>(length)}))
        return os::os_error("cannot write to standard output");
    }
  }

 private:
  void read_input() {
    const ssize_t length = read(STDIN_FILENO, input_.data(), input_.size());
    if (length > 0)
      unsent_ = {input_.data(), static_cast<size_t>(length)};
    else if (length == 0 || errno != EAGAIN)
      end_input();
  }

  void send_input() {
    const ssize_t sent = send(daemon_, unsent_.data(), unsent_.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent >= 0)
      unsent_.remove_prefix(static_cast<size_t>(sent));
    else if (errno != EAGAIN)
      end_input();  // the daemon's response has the reason
  }

  void end_input() {
    has_input_ = false;
    unsent_ = {};
    shutdown(daemon_, SHUT_WR);
  }

  int daemon_;
  bool has_input_ = true;
  std::array<char, 64 << 10> input_;
  std::string_view unsent_;  // a part of input_
  std::array<char, 64 << 10> output_;
};

}  // namespace

Result<int> system_dial_stdio(Call& call) {
  Syntax syntax(call, {"system dial-stdio"});
  if (const auto code = syntax.parse()) return *code;

  ES_TRY(const os::FileHandle daemon, connect_endpoint(call.endpoint));
  ES_CHECK(StdioRelay(daemon.get()).run());
  return kExitSuccess;
}

}  // namespace es::cli
