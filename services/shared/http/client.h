#pragma once
// Client: a blocking HTTP/1.1 client for stream sockets. It sends one
// request at a time, and reuses the connection.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "core/base/result.h"
#include "platform/linux/os/blocking_socket.h"
#include "platform/linux/os/file_handle.h"
#include "services/shared/http/message.h"
#include "services/shared/http/response_parser.h"

namespace es::http {

// Limit for a response body that is not passed to on_body. Equal to json::kMaxResponseBytes.
constexpr size_t kMaxCollectedBytes = 8 << 20;

struct ClientRequest {
  std::string method = "GET";
  std::string target;  // "/v1.47/nodes?filters=…", encoded
  Headers headers;
  std::string body;

  // If set, used instead of `body`: the data is read from this descriptor to its end, and sent in
  // chunks.
  int upload_fd = -1;
  // If set, used instead of `body`: each call returns the next chunk, and an empty one ends the
  // body. After an error, the request is left incomplete.
  std::function<Result<std::string_view>()> upload;
  bool is_upload() const { return upload_fd >= 0 || upload; }
  std::function<void(uint64_t sent_bytes)> on_upload_progress;

  // Receives the body of a 2xx response in chunks; false ends the request and the connection. If
  // empty, the body is collected.
  std::function<bool(std::string_view chunk)> on_body;

  int timeout_ms = -1;  // without a byte in either direction; negative: no limit
  // Called after a signal; true ends the request with kUnavailable.
  std::function<bool()> is_cancelled;
};

// One request on one connection. It reads while it writes, because the response may come before the
// end of the upload.
class ClientExchange {
 public:
  // `request` outlives this object; the timeout is that of `socket`.
  ClientExchange(os::BlockingSocket socket, const ClientRequest& request);

  // Waits until some bytes can be sent or received. Errors: those of BlockingSocket and of
  // Client::request().
  Status step();
  bool is_done() const { return parser_.is_complete() || parser_.was_stopped(); }
  Response take_response() { return parser_.take(); }

  bool may_keep_connection() const {
    return parser_.keep_alive() && !parser_.was_stopped() && outgoing_.empty() && upload_ended_;
  }
  // True if no response has begun and no upload data was read, so that the request can be repeated.
  bool is_retryable() const { return !has_response_bytes_ && uploaded_bytes_ == 0; }

 private:
  void queue_chunk(std::string_view chunk);

  os::BlockingSocket socket_;
  const ClientRequest& request_;
  ResponseParser parser_;
  std::string outgoing_;
  bool upload_ended_;
  bool can_write_ = true;  // false after a failed write: the response has the reason
  bool has_response_bytes_ = false;
  uint64_t uploaded_bytes_ = 0;
};

class Client {
 public:
  // Returns a new, blocking connection to the server.
  using Connect = std::function<Result<os::FileHandle>()>;

  explicit Client(Connect connect) : connect_(std::move(connect)) {}
  Result<os::FileHandle> connect() const { return connect_(); }
  // Returns the response, whatever its status is. Response::body is empty if on_body received it.
  // Errors: those of Connect, kUnavailable (the connection broke, or cancelled), kTimeout,
  // kCorrupt (not HTTP), kLimit (a response beyond kMaxCollectedBytes), kIo (reading upload_fd).
  Result<Response> request(const ClientRequest& request);

 private:
  Connect connect_;
  os::FileHandle connection_;  // empty: not connected
};

}  // namespace es::http
