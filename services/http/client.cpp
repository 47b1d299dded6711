#include "services/http/client.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>

#include "platform/linux/os/os_error.h"
#include "services/http/response_parser.h"

namespace es::http {

namespace {

constexpr size_t kBufferBytes = 64 << 10;

std::string make_head(const ClientRequest& request) {
  std::string head = request.method + " " + request.target +
                     " HTTP/1.1\r\nHost: docker\r\nUser-Agent: edgeswarm\r\n";
  for (const Header& header : request.headers) head += header.name + ": " + header.value + "\r\n";
  if (request.is_upload()) {
    head += "Transfer-Encoding: chunked\r\n";
  } else if (!request.body.empty() || request.method == "POST" || request.method == "PUT") {
    head += "Content-Length: " + std::to_string(request.body.size()) + "\r\n";
  }
  return head + "\r\n";
}

// One request on one connection. Reads while it writes, because the response may come before the
// end of the upload.
class Transfer {
 public:
  Transfer(int descriptor, const ClientRequest& request)
      : descriptor_(descriptor),
        request_(request),
        parser_(request.method == "HEAD", request.on_body) {
    outgoing_ = make_head(request) + request.body;
    upload_ended_ = !request.is_upload();
  }

  Result<Response> run();
  bool may_keep_connection() const {
    return parser_.keep_alive() && !parser_.was_stopped() && outgoing_.empty() && upload_ended_;
  }
  // True if no response has begun and no upload data was read, so that the request can be repeated.
  bool is_retryable() const { return !has_response_bytes_ && uploaded_bytes_ == 0; }

 private:
  Status refill();
  void queue_chunk(std::string_view chunk);
  Status write_some();
  Status read_some();

  int descriptor_;
  const ClientRequest& request_;
  ResponseParser parser_;
  std::string outgoing_;
  bool upload_ended_ = true;
  bool can_write_ = true;  // false after EPIPE: the response has the reason
  bool has_response_bytes_ = false;
  uint64_t uploaded_bytes_ = 0;
};

Result<Response> Transfer::run() {
  while (!parser_.is_complete() && !parser_.was_stopped()) {
    if (request_.upload && can_write_ && outgoing_.empty() && !upload_ended_) {
      ES_TRY(const std::string_view chunk, request_.upload());
      queue_chunk(chunk);
    }
    const bool wants_write = can_write_ && !outgoing_.empty();
    const bool wants_data = can_write_ && outgoing_.empty() && !upload_ended_;
    pollfd poll_fds[] = {{descriptor_, static_cast<short>(POLLIN | (wants_write ? POLLOUT : 0)), 0},
                         {wants_data ? request_.upload_fd : -1, POLLIN, 0}};
    const pollfd& poll_fd = poll_fds[0];
    const int ready = ::poll(poll_fds, 2, wants_data ? -1 : request_.timeout_ms);
    if (ready < 0 && errno == EINTR) {
      if (request_.is_cancelled && request_.is_cancelled())
        return unavailable("the request was interrupted");
      continue;
    }
    if (ready < 0) return os::os_error("poll");
    if (ready == 0) return Error{Errc::kTimeout, "the daemon did not respond in time"};
    if (poll_fds[1].revents != 0) ES_CHECK(refill());
    if ((poll_fd.revents & POLLOUT) != 0) ES_CHECK(write_some());
    if ((poll_fd.revents & (POLLIN | POLLHUP | POLLERR)) != 0) ES_CHECK(read_some());
  }
  return parser_.take();
}

Status Transfer::refill() {
  std::array<char, kBufferBytes> buffer;
  const ssize_t length = ::read(request_.upload_fd, buffer.data(), buffer.size());
  if (length < 0 && errno == EINTR) return {};
  if (length < 0) return os::os_error("cannot read the data to send");
  queue_chunk({buffer.data(), static_cast<size_t>(length)});
  return {};
}

void Transfer::queue_chunk(std::string_view chunk) {
  std::array<char, 24> size{};
  std::snprintf(size.data(), size.size(), "%zx\r\n", chunk.size());
  outgoing_ = size.data();
  outgoing_.append(chunk).append("\r\n");
  upload_ended_ = chunk.empty();
  uploaded_bytes_ += chunk.size();
  if (request_.on_upload_progress && !upload_ended_) request_.on_upload_progress(uploaded_bytes_);
}

Status Transfer::write_some() {
  const ssize_t length =
      ::send(descriptor_, outgoing_.data(), outgoing_.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  if (length >= 0) {
    outgoing_.erase(0, static_cast<size_t>(length));
  } else if (errno == EPIPE || errno == ECONNRESET) {
    can_write_ = false;
  } else if (errno != EINTR && errno != EAGAIN) {
    return unavailable(os::os_error("lost the connection to the daemon").message);
  }
  return {};
}

Status Transfer::read_some() {
  std::array<char, kBufferBytes> buffer;
  const ssize_t length = ::recv(descriptor_, buffer.data(), buffer.size(), MSG_DONTWAIT);
  if (length > 0) {
    has_response_bytes_ = true;
    return parser_.feed({buffer.data(), static_cast<size_t>(length)});
  }
  if (length < 0 && (errno == EINTR || errno == EAGAIN)) return {};
  return parser_.feed_end();
}

// Waits for the first data to upload, because the daemon waits only a minute for each chunk, and
// `docker save` may take longer to write the first one. Checks first that the daemon is running.
Status wait_for_upload(const Client::Connect& connect, int upload_fd) {
  ES_CHECK(connect());
  pollfd poll_fd{upload_fd, POLLIN, 0};
  while (::poll(&poll_fd, 1, -1) < 0 && errno == EINTR) {
  }
  return {};
}

}  // namespace

Result<Response> Client::request(const ClientRequest& request) {
  if (request.upload_fd >= 0) ES_CHECK(wait_for_upload(connect_, request.upload_fd));
  const bool was_connected = static_cast<bool>(connection_);
  if (!was_connected) {
    ES_TRY(connection_, connect_());
  }
  Transfer transfer(connection_.get(), request);
  auto response = transfer.run();
  if (!response.ok() || !transfer.may_keep_connection()) connection_ = {};
  // The daemon may have closed the idle connection, so try again on a new one. Do not repeat a
  // request that changes something: the daemon may have processed it (RFC 9110 §9.2.2).
  const bool is_read = request.method == "GET" || request.method == "HEAD";
  if (!response.ok() && was_connected && is_read && response.error().code == Errc::kUnavailable &&
      transfer.is_retryable()) {
    return this->request(request);
  }
  return response;
}

}  // namespace es::http
