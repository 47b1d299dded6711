#include "platform/linux/tls_client/connection.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>

#include "platform/linux/os/file_handle.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/tls_client/host_lookup.h"
#include "platform/linux/transport/native_address.h"

namespace es::tls_client {

namespace {

// The timeout restarts only after this much data, so that a server cannot hold a connection by
// sending single bytes.
constexpr size_t kMinProgressBytes = 4 << 10;

class TcpConnection final : public Connection {
 public:
  TcpConnection(Duration timeout, const os::Cancellation& cancellation)
      : timeout_(timeout), cancellation_(cancellation) {}

  // Returns 0 or an errno.
  int connect(const sockaddr_storage& address) {
    socket_ =
        os::FileHandle(socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!socket_) return errno;
    const int on = 1;
    setsockopt(socket_.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (::connect(socket_.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) !=
            0 &&
        errno != EINPROGRESS)
      return errno;
    if (!cancellation_.wait(socket_.get(), POLLOUT, timeout_ / 4).value_or(false)) return ETIMEDOUT;
    int code = 0;
    socklen_t size = sizeof code;
    return getsockopt(socket_.get(), SOL_SOCKET, SO_ERROR, &code, &size) == 0 ? code : errno;
  }

  Status write(std::string_view bytes) override {
    waited_ = {};  // this is a new request
    while (!bytes.empty()) {
      ES_CHECK(wait(POLLOUT));
      const ssize_t sent = send(socket_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent < 0 && errno != EAGAIN) return connection_lost();
      if (sent > 0) bytes.remove_prefix(static_cast<size_t>(sent));
    }
    return {};
  }

  Result<size_t> read(std::span<char> to) override {
    ssize_t received = -1;
    while (received < 0) {
      ES_CHECK(wait(POLLIN));
      received = recv(socket_.get(), to.data(), to.size(), 0);
      if (received < 0 && errno != EAGAIN) return connection_lost();
    }
    received_bytes_ += static_cast<size_t>(received);
    if (received_bytes_ >= kMinProgressBytes) {
      received_bytes_ = 0;
      waited_ = {};
    }
    return static_cast<size_t>(received);
  }

 private:
  static Error connection_lost() {
    return unavailable(os::os_error("lost the connection").message);
  }

  Status wait(short events) {
    const Instant start = os::steady_now();
    ES_TRY(const bool is_ready, cancellation_.wait(socket_.get(), events, timeout_ - waited_));
    waited_ = waited_ + (os::steady_now() - start);
    if (is_ready) return {};
    return Error{Errc::kTimeout, "the server does not answer, or is too slow"};
  }

  os::FileHandle socket_;
  Duration timeout_;
  const os::Cancellation& cancellation_;
  Duration waited_;  // since the timeout restarted
  // Since the timeout restarted.
  size_t received_bytes_ = 0;
};

}  // namespace

Result<std::unique_ptr<Connection>> connect_tcp(const std::string& host, uint16_t port,
                                                Duration timeout,
                                                const os::Cancellation& cancellation) {
  ES_TRY(const std::vector<std::string> addresses, resolve_host(host, cancellation));
  auto connection = std::make_unique<TcpConnection>(timeout, cancellation);
  int first_code = 0;
  for (const std::string& ip : addresses) {
    ES_TRY(const sockaddr_storage address, transport::to_native({ip, port}));
    const int code = connection->connect(address);
    if (code == 0) return std::unique_ptr<Connection>(std::move(connection));
    if (first_code == 0) first_code = code;
  }
  return unavailable(
      os::os_error("cannot connect to " + SocketAddress{host, port}.to_string(), first_code)
          .message);
}

}  // namespace es::tls_client
