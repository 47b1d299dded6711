#include "platform/linux/transport/direct_connection.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <memory>
#include <string_view>

#include "core/wire/task_stream.h"

namespace es::transport {

namespace {

// Each read takes this much, which still fits into the second cache of a Pi 3.
constexpr size_t kPumpBytes = 128 << 10;
// A record that was incomplete adds its content to that of the next read.
constexpr size_t kMaxTlsRecordBytes = 16 << 10;
// TCP_USER_TIMEOUT would also end a connection whose reader merely pauses.
constexpr uint32_t kUnacknowledgedTimeoutMs = 60'000;
constexpr int kStallCheckIntervalMs = 5'000;

bool must_wait() { return errno == EAGAIN || errno == EINTR; }

// The end of a direction is TLS's close_notify, so nobody else can forge it. The FIN of TCP follows
// when this side needs nothing more, so neither side closes before the other has passed its data on.
class Pump {
 public:
  Pump(const LocalEnd& local, DirectConnection& connection)
      : local_(local.socket.get()),
        remote_(connection.socket.get()),
        session_(connection.session),
        incoming_(local.unwritten),
        has_sent_end_(local.has_sent_end),
        has_received_end_(local.has_received_end) {}

  void run() {
    // The kernel doubles this. More in flight would fill the queue of a slow link before Raft.
    constexpr int kSendBufferBytes = wire::kStreamWindowBytes / 2;
    setsockopt(remote_, SOL_SOCKET, SO_SNDBUF, &kSendBufferBytes, sizeof kSendBufferBytes);
    for (;;) {
      pass_ends_on();
      pollfd all[] = {watch(local_, !has_sent_end_ && outgoing_.empty(), !incoming_.empty()),
                      watch(remote_, incoming_.empty(), !outgoing_.empty())};
      if (!is_local_gone_) all[0].fd = local_;  // to learn that it hangs up
      const int count = poll(all, 2, kStallCheckIntervalMs);
      if (count == 0 && has_stalled()) shutdown(remote_, SHUT_RDWR);
      if (count <= 0) continue;
      is_local_gone_ = is_local_gone_ || (all[0].revents & (POLLHUP | POLLERR)) != 0;
      if (is_readable(all[0])) read_local();
      write_remote();
      if (is_readable(all[1]) && !read_remote()) return;
      write_local();
    }
  }

 private:
  static pollfd watch(int socket, bool reads, bool writes) {
    return {reads || writes ? socket : -1,
            static_cast<short>((reads ? POLLIN : 0) | (writes ? POLLOUT : 0)), 0};
  }
  static bool is_readable(const pollfd& one) {
    return (one.events & POLLIN) != 0 && (one.revents & ~POLLOUT) != 0;
  }

  void pass_ends_on() {
    const bool has_written_all = has_received_end_ && incoming_.empty();
    if (has_written_all && !std::exchange(is_local_shut_, true)) shutdown(local_, SHUT_WR);
    if (has_sent_end_ && outgoing_.empty() && (has_written_all || is_local_gone_) &&
        !std::exchange(is_remote_shut_, true))
      shutdown(remote_, SHUT_WR);
  }

  bool has_stalled() const {
    tcp_info info{};
    socklen_t size = sizeof info;
    return getsockopt(remote_, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 && info.tcpi_unacked > 0 &&
           info.tcpi_last_ack_recv > kUnacknowledgedTimeoutMs && info.tcpi_retransmits > 0;
  }

  void read_local() {
    const ssize_t size = recv(local_, scratch_.get(), kPumpBytes, MSG_DONTWAIT);
    if (size < 0 && must_wait()) return;
    session_.output().clear();
    has_sent_end_ = size <= 0;
    if (has_sent_end_)
      session_.send_close_notify();
    else if (!session_.write({scratch_.get(), static_cast<size_t>(size)}).ok())
      shutdown(remote_, SHUT_RDWR);
    outgoing_ = session_.output();
  }

  // After a failure, reading finds the end of the connection, behind the data that has arrived.
  void write_remote() {
    if (!send_some(remote_, outgoing_)) has_sent_end_ = true;
  }

  void write_local() {
    if (is_local_gone_) incoming_ = {};
    static_cast<void>(send_some(local_, incoming_));
  }

  // Returns false, and drops the bytes, if the socket takes no more.
  static bool send_some(int socket, std::string_view& bytes) {
    if (bytes.empty()) return true;
    const ssize_t size = send(socket, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (size < 0 && must_wait()) return true;
    bytes.remove_prefix(size < 0 ? bytes.size() : static_cast<size_t>(size));
    return size >= 0;
  }

  // Returns false at the end of the connection, and if it has a record that is not authentic.
  bool read_remote() {
    const ssize_t size = recv(remote_, scratch_.get(), kPumpBytes, MSG_DONTWAIT);
    if (size <= 0) return size < 0 && must_wait();
    if (has_received_end_) return false;
    session_.feed({scratch_.get(), static_cast<size_t>(size)});
    for (size_t filled = 0;;) {
      const Result<size_t> added = session_.read(&plain_[filled], kPlainBytes - filled);
      incoming_ = {plain_.get(), filled};
      if (!added.ok()) return has_received_end_ = added.error().code == Errc::kUnavailable;
      if (*added == 0) return true;
      filled += *added;
    }
  }

  static constexpr size_t kPlainBytes = kPumpBytes + kMaxTlsRecordBytes;

  const int local_;
  const int remote_;
  TlsSession& session_;
  const std::unique_ptr<char[]> scratch_ = std::make_unique_for_overwrite<char[]>(kPumpBytes);
  const std::unique_ptr<char[]> plain_ = std::make_unique_for_overwrite<char[]>(kPlainBytes);
  std::string_view incoming_;  // for the local socket
  std::string_view outgoing_;  // the rest of the session's output
  bool has_sent_end_;
  bool has_received_end_;
  bool is_local_gone_ = false;
  bool is_local_shut_ = false;
  bool is_remote_shut_ = false;
};

}  // namespace

void pump(const LocalEnd& local, DirectConnection& connection) { Pump(local, connection).run(); }

}  // namespace es::transport
