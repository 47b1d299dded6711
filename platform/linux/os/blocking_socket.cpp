#include "platform/linux/os/blocking_socket.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "platform/linux/os/os_error.h"

namespace es::os {

namespace {

// A wait looks for a cancellation, and at the clock, this often.
constexpr int64_t kCancellationIntervalMs = 50;
constexpr int64_t kMaxPollMs = 60'000;

}  // namespace

Result<BlockingSocket::Ready> BlockingSocket::wait(short events, int input) const {
  const Instant deadline = timeout_ && input < 0 ? steady_now() + *timeout_ : kNever;
  for (;;) {
    if (cancellation_ != nullptr) ES_CHECK(cancellation_->check());
    const int64_t left_ms = (deadline - steady_now()).ms();
    const int64_t limit_ms = cancellation_ != nullptr ? kCancellationIntervalMs : kMaxPollMs;
    pollfd all[] = {{descriptor_, events, 0}, {input, POLLIN, 0}};
    const int count = poll(all, 2, static_cast<int>(std::clamp<int64_t>(left_ms, 0, limit_ms)));
    if (count < 0 && errno != EINTR) return os_error("poll");
    if (count != 0)
      return Ready{(all[0].revents & ~POLLOUT) != 0, (all[0].revents & POLLOUT) != 0,
                   all[1].revents != 0};
    if (left_ms <= 0)
      return Error{Errc::kUnavailable, "the other side does not answer", Reason::kNodeTimeout};
  }
}

Result<size_t> BlockingSocket::read_some(std::span<char> buffer) const {
  for (;;) {
    ES_TRY(const Ready ready, wait(POLLIN));
    if (!ready.can_read) continue;
    const ssize_t size = read(descriptor_, buffer.data(), buffer.size());
    if (size >= 0) return static_cast<size_t>(size);
    if (errno == ECONNRESET) return size_t{0};
    if (errno != EAGAIN && errno != EINTR) return os_error("cannot read");
  }
}

Result<size_t> BlockingSocket::write_some(std::string_view bytes) const {
  const ssize_t size = send(descriptor_, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  if (size >= 0) return static_cast<size_t>(size);
  if (errno == EAGAIN || errno == EINTR) return size_t{0};
  return unavailable("the connection was lost");
}

Status BlockingSocket::write(std::string_view bytes) const {
  while (!bytes.empty()) {
    ES_CHECK(wait(POLLOUT));
    ES_TRY(const size_t size, write_some(bytes));
    bytes.remove_prefix(size);
  }
  return {};
}

}  // namespace es::os
