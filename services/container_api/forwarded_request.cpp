#include "services/container_api/forwarded_request.h"

#include <poll.h>
#include <sys/socket.h>

#include <cstdio>

#include "core/base/printable.h"
#include "platform/linux/os/os_error.h"
#include "services/json/lenient.h"

namespace es::container_api {

namespace {

// The stream ends much earlier if the node is gone. One that lives is silent while it copies a volume.
constexpr Duration kForwardedTimeout = hours(2);

// Another node's text goes to the user's terminal.
Error error_in(const http::Response& response) {
  const Json document = json::parse(response.body).value_or({});
  const Json* const message = json::find_member(document, "message");
  Error error{Errc::kIo, message != nullptr && message->is_string()
                             ? one_line(message->get_ref<const std::string&>().substr(0, 1024))
                             : "its response is malformed"};
  for (const Errc code : {Errc::kInvalid, Errc::kNotFound, Errc::kConflict, Errc::kUnauthorized,
                          Errc::kUnavailable, Errc::kLimit, Errc::kUnsupported}) {
    if (api::status_of(code) == response.status) error.code = code;
  }
  return error;
}

}  // namespace

ForwardedRequest::ForwardedRequest(const loop::Job& job, std::string subject)
    : job_(job), subject_(std::move(subject)), parser_(false, [this](std::string_view bytes) {
        chunk_ += bytes;
        return true;
      }) {}

Status ForwardedRequest::send(const api::Call& call, NodeId node, const wire::StreamTarget& target,
                              const std::string& head, layers::ByteSource* body) {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0)
    return os::os_error("cannot create a socket");
  socket_ = os::FileHandle(ends[0]);
  const auto far = std::make_shared<os::FileHandle>(ends[1]);
  const Status opened = job_.call<void>([&call, node, target, far](const Done<void>& done) {
    call.cluster.open_stream(node, target, [far, done](const Status& answer) {
      done(answer);
      return std::move(*far);
    });
  });
  // 409 is for a volume that exists.
  if (!opened.ok()) return about(unavailable(opened.error().message));
  ES_TRY(bool goes_on, write(head + " HTTP/1.1\r\nHost: docker\r\nConnection: close\r\n" +
                             (body != nullptr ? "Transfer-Encoding: chunked\r\n\r\n" : "\r\n")));
  while (goes_on && body != nullptr) {
    ES_TRY(const std::string_view chunk, body->next());
    char size[24];
    std::snprintf(size, sizeof size, "%zx\r\n", chunk.size());
    ES_TRY(goes_on, write(std::string(size).append(chunk).append("\r\n")));
    if (chunk.empty()) break;
  }
  return {};
}

// Returns false if the node has responded early, or closed the stream.
Result<bool> ForwardedRequest::write(std::string_view bytes) const {
  while (!bytes.empty()) {
    ES_TRY(const bool is_ready,
           job_.cancellation().wait(socket_.get(), POLLIN | POLLOUT, kForwardedTimeout));
    if (!is_ready)
      return about(Error{Errc::kUnavailable, "it does not answer", Reason::kNodeTimeout});
    pollfd response{socket_.get(), POLLIN, 0};
    if (poll(&response, 1, 0) > 0) return false;
    const ssize_t size = ::send(socket_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (size < 0 && errno != EAGAIN && errno != EINTR) return false;
    if (size > 0) bytes.remove_prefix(static_cast<size_t>(size));
  }
  return true;
}

Result<std::string_view> ForwardedRequest::next() {
  chunk_.clear();
  std::string buffer(64 << 10, '\0');
  while (chunk_.empty() && !parser_.is_complete()) {
    ES_TRY(const bool is_ready, job_.cancellation().wait(socket_.get(), POLLIN, kForwardedTimeout));
    const ssize_t size = is_ready ? read(socket_.get(), buffer.data(), buffer.size()) : 0;
    if (size < 0 && (errno == EAGAIN || errno == EINTR)) continue;
    if (size <= 0 || !parser_.feed({buffer.data(), static_cast<size_t>(size)}).ok())
      return about(unavailable("the connection was lost"));
  }
  if (!chunk_.empty()) return std::string_view(chunk_);
  const http::Response response = parser_.take();
  if (response.status / 100 != 2) return about(error_in(response));
  return std::string_view();
}

}  // namespace es::container_api
