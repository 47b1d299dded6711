#include "platform/linux/os/blocking_socket.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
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

Status BlockingSocket::write_framed(std::string_view head, std::string_view bytes,
                                    std::string_view tail) const {
  for (std::array parts{head, bytes, tail};;) {
    if (cancellation_ != nullptr) ES_CHECK(cancellation_->check());
    std::array<iovec, 3> vectors;
    for (size_t i = 0; i < parts.size(); ++i)
      vectors[i] = {const_cast<char*>(parts[i].data()), parts[i].size()};
    if (std::ranges::all_of(parts, &std::string_view::empty)) return {};
    msghdr message{};
    message.msg_iov = vectors.data();
    message.msg_iovlen = vectors.size();
    const ssize_t sent = sendmsg(descriptor_, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN && errno != EINTR)
      return unavailable("the connection was lost");
    if (sent < 0) ES_CHECK(wait(POLLOUT));
    auto rest_bytes = static_cast<size_t>(std::max<ssize_t>(sent, 0));
    for (std::string_view& part : parts) {
      const size_t taken = std::min(rest_bytes, part.size());
      part.remove_prefix(taken);
      rest_bytes -= taken;
    }
  }
}

}  // namespace es::os
