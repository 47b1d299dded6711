#include "services/shared/http/client.h"

#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cstdio>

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

}  // namespace

ClientExchange::ClientExchange(os::BlockingSocket socket, const ClientRequest& request)
    : socket_(socket),
      request_(request),
      parser_(request.method == "HEAD", request.on_body),
      outgoing_(make_head(request) + request.body),
      upload_ended_(!request.is_upload()) {}

Status ClientExchange::step() {
  if (request_.upload && can_write_ && outgoing_.empty() && !upload_ended_) {
    ES_TRY(const std::string_view chunk, request_.upload());
    queue_chunk(chunk);
  }
  const bool wants_write = can_write_ && !outgoing_.empty();
  const bool wants_data = can_write_ && outgoing_.empty() && !upload_ended_;
  ES_TRY(const auto ready, socket_.wait(wants_write ? POLLIN | POLLOUT : POLLIN,
                                        wants_data ? request_.upload_fd : -1));
  const bool is_signal = !ready.can_read && !ready.can_write && !ready.has_input;
  if (is_signal && request_.is_cancelled && request_.is_cancelled())
    return unavailable("the request was interrupted");
  std::array<char, kBufferBytes> buffer;
  if (ready.has_input) {
    const auto size = os::BlockingSocket(request_.upload_fd, {}, nullptr).read_some(buffer);
    if (!size.ok()) return prefixed("the data to send: ", size.error());
    queue_chunk({buffer.data(), *size});
  }
  if (ready.can_write) {
    const Result<size_t> sent = socket_.write_some(outgoing_);
    can_write_ = sent.ok();
    if (can_write_) outgoing_.erase(0, *sent);
  }
  if (!ready.can_read) return {};
  const size_t size = socket_.read_some(buffer).value_or(0);
  if (size == 0) return parser_.feed_end();
  has_response_bytes_ = true;
  return parser_.feed({buffer.data(), size});
}

void ClientExchange::queue_chunk(std::string_view chunk) {
  std::array<char, 24> size{};
  std::snprintf(size.data(), size.size(), "%zx\r\n", chunk.size());
  outgoing_ = size.data();
  outgoing_.append(chunk).append("\r\n");
  upload_ended_ = chunk.empty();
  uploaded_bytes_ += chunk.size();
  if (request_.on_upload_progress && !upload_ended_) request_.on_upload_progress(uploaded_bytes_);
}

Result<Response> Client::request(const ClientRequest& request) {
  // The daemon waits only a minute for each chunk, and `docker save` may take longer to write the
  // first one. So the request begins when there is data, after a check that the daemon is running.
  if (request.upload_fd >= 0) {
    ES_CHECK(connect_());
    ES_CHECK(os::BlockingSocket(request.upload_fd, {}, nullptr).wait(POLLIN));
  }
  // The daemon closes a connection that is idle for a minute, as during a long download.
  if (char byte = 0; connection_ && recv(connection_.get(), &byte, 1, MSG_PEEK | MSG_DONTWAIT) == 0)
    connection_ = {};
  const bool was_connected = static_cast<bool>(connection_);
  if (!was_connected) {
    ES_TRY(connection_, connect_());
  }
  std::optional<Duration> timeout;
  if (request.timeout_ms >= 0) timeout = milliseconds(request.timeout_ms);
  ClientExchange transfer({connection_.get(), timeout, nullptr}, request);
  Status status;
  while (status.ok() && !transfer.is_done()) status = transfer.step();
  if (!status.ok() && status.error().reason == Reason::kNodeTimeout)
    status = Error{Errc::kTimeout, "the daemon did not respond in time"};
  auto response = status.ok() ? Result<Response>(transfer.take_response()) : status.error();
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
