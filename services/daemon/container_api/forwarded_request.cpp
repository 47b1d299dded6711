#include "services/daemon/container_api/forwarded_request.h"

#include "core/base/printable.h"
#include "services/daemon/api/streams/socket_stream.h"
#include "services/shared/json/lenient.h"

namespace es::daemon::container_api {

namespace {

// The stream ends much earlier if the node is gone. A live node is silent while it copies a volume.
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

Status ForwardedRequest::send(const api::Call& call, NodeId node, const wire::StreamTarget& target,
                              std::string method, std::string path, layers::ByteSource* body) {
  auto socket = api::dial(job_, call.cluster, node, target);
  // The status 409 is reserved for a volume that exists.
  if (!socket.ok())
    return Error{Errc::kUnavailable, subject_ + socket.error().message, socket.error().reason};
  socket_ = std::move(*socket);
  request_.method = std::move(method);
  request_.target = std::move(path);
  request_.headers = {{"Connection", "close"}};
  if (body != nullptr) request_.upload = [body] { return body->next(); };
  request_.on_body = [this](std::string_view bytes) {
    chunk_ += bytes;
    return true;
  };
  exchange_.emplace(os::BlockingSocket(socket_.get(), kForwardedTimeout, &job_.cancellation()),
                    request_);
  return {};
}

Result<std::string_view> ForwardedRequest::next() {
  chunk_.clear();
  while (chunk_.empty() && !exchange_->is_done()) {
    if (const Status stepped = exchange_->step(); !stepped.ok())
      return prefixed(subject_, stepped.error());
  }
  if (!chunk_.empty()) return std::string_view(chunk_);
  const http::Response response = exchange_->take_response();
  if (response.status / 100 != 2) return prefixed(subject_, error_in(response));
  return std::string_view();
}

}  // namespace es::daemon::container_api
