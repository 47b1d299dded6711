#include "services/client/engine/pump.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string>

#include "platform/linux/os/blocking_socket.h"
#include "platform/linux/os/os_error.h"

namespace es::client {

namespace {

constexpr size_t kPumpBufferBytes = 64 << 10;

struct RunningFlow {
  Flow flow;
  std::string buffer = std::string(kPumpBufferBytes, '\0');
  std::string_view unsent = {};  // a part of `buffer`

  pollfd awaited() const {
    return unsent.empty() ? pollfd{flow.from, POLLIN, 0} : pollfd{flow.to, POLLOUT, 0};
  }
  void end() {
    flow.from = -1;
    unsent = {};
    shutdown(flow.to, SHUT_WR);
  }
  // Returns false if the pump must end.
  Result<bool> advance() {
    if (unsent.empty()) {
      const ssize_t size = read(flow.from, buffer.data(), buffer.size());
      if (size < 0 && (errno == EAGAIN || errno == EINTR)) return true;
      if (size <= 0 && (flow.consume || (size < 0 && errno == ECONNRESET))) return false;
      if (size <= 0) {
        end();
        return true;
      }
      unsent = {buffer.data(), static_cast<size_t>(size)};
    }
    if (flow.consume) {
      ES_CHECK(flow.consume(std::exchange(unsent, {})));
    } else if (const auto sent = os::BlockingSocket(flow.to, {}, nullptr).write_some(unsent)) {
      unsent.remove_prefix(*sent);
    } else {
      end();  // the other direction may still have a last response
    }
    return true;
  }
};

}  // namespace

Status pump(const std::vector<Flow>& flows, int output) {
  std::vector<RunningFlow> running;
  for (const Flow& flow : flows) running.push_back({flow});
  while (std::ranges::any_of(running, [](const RunningFlow& one) { return one.flow.from >= 0; })) {
    std::vector<pollfd> all;
    for (const RunningFlow& one : running) all.push_back(one.awaited());
    all.push_back({output, 0, 0});
    if (poll(all.data(), all.size(), -1) < 0 && errno != EINTR) return os::os_error("poll");
    if (all.back().revents != 0) return {};
    for (size_t i = 0; i < running.size(); ++i) {
      if (all[i].revents == 0) continue;
      ES_TRY(const bool goes_on, running[i].advance());
      if (!goes_on) return {};
    }
  }
  return {};
}

}  // namespace es::client
