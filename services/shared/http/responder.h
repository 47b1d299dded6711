#pragma once
// Responder: sends the response to one request, now or later. A handler can keep and copy it; all
// copies refer to the same response. If the client or the server is gone, calls do nothing. Use it
// on the loop's thread only. If the last copy is destroyed without a response, the client gets
// status 500.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "platform/linux/os/file_handle.h"
#include "services/shared/http/message.h"

namespace es::http {

// A connection that no longer speaks HTTP.
struct Hijacked {
  os::FileHandle socket;  // does not block; empty: the client is gone
  std::string input;      // what has arrived after the request
};

// The socket of a streamed response, on which another thread writes the body.
struct LentSocket {
  os::FileHandle socket;  // does not block; empty: the client is gone
  bool is_chunked = false;
  int64_t timeout_ms = 0;  // for a client that does not read
};

// Receives a response. Implemented by connections and tests.
class Exchange {
 public:
  virtual ~Exchange() = default;
  virtual void send(Response response) = 0;
  virtual void start(int status, Headers headers) = 0;
  virtual void write(std::string_view chunk) = 0;
  virtual void finish() = 0;
  virtual void abandon() = 0;  // the last Responder is gone without a response
  virtual size_t queued_bytes() const = 0;
  virtual void pause_body(bool paused) = 0;
  virtual Hijacked hijack() { return {}; }
  virtual LentSocket lend() { return {}; }
  virtual std::optional<uint32_t> peer_uid() const { return std::nullopt; }
  virtual void pass_input(os::FileHandle) {}
};

// Shared by all copies of a Responder. The exchange keeps a weak reference.
struct PendingResponse {
  explicit PendingResponse(Exchange* to) : exchange(to) {}
  PendingResponse(const PendingResponse&) = delete;
  PendingResponse& operator=(const PendingResponse&) = delete;
  ~PendingResponse();

  Exchange* exchange;    // null once the response is finished or the client is gone
  bool started = false;  // start() was called
  Headers added_headers;
  std::function<void()> gone_callback;
  std::function<void()> drained_callback;
};

class Responder {
 public:
  explicit Responder(std::shared_ptr<PendingResponse> pending) : pending_(std::move(pending)) {}

  // Adds a header to whichever response is sent later.
  void add_header(Header header) const { pending_->added_headers.push_back(std::move(header)); }

  // Sends the whole response. Pre: start() was not called.
  void send(Response response) const;

  // Send a streamed response: start(), any number of write(), finish(). Each chunk is sent
  // immediately. With status 101, chunks have no framing, and finish() closes the connection.
  void start(int status, Headers headers) const;
  void write(std::string_view chunk) const;
  void finish() const;
  // Aborts a streamed response, so that the client knows that it is incomplete.
  void abort() const;
  // Takes the connection away from the server, instead of a response.
  Hijacked hijack() const;
  // Takes the place of write(). Pre: start() was called, and no bytes are queued.
  LentSocket lend() const { return gone() ? LentSocket() : pending_->exchange->lend(); }
  // Writes all that the client sends after its request to `to`, which must not block, as fast as it
  // is read there.
  void pass_input(os::FileHandle to) const;

  // Returns the user of the client's process, if the system tells it.
  std::optional<uint32_t> peer_uid() const {
    return gone() ? std::nullopt : pending_->exchange->peer_uid();
  }
  bool started() const { return pending_->started; }
  // The response is finished, or the client is gone.
  bool gone() const { return pending_->exchange == nullptr; }
  // Bytes that were written, but that the client has not read yet. See kQueueHighWaterBytes and
  // kMaxQueuedBytes.
  size_t queued_bytes() const;

  // Called once, if the client is gone before the response is finished. Functions of this class may
  // call it before they return.
  void on_gone(std::function<void()> callback) const {
    pending_->gone_callback = std::move(callback);
  }
  // Called each time the client has read all queued bytes.
  void on_drained(std::function<void()> callback) const {
    pending_->drained_callback = std::move(callback);
  }

  // Pauses or resumes the chunks of a streamed request body.
  void pause_body(bool paused) const;

 private:
  std::shared_ptr<PendingResponse> pending_;
};

// With this many bytes queued, a source should wait for on_drained(). Must stay well below
// kMaxQueuedBytes, as chunks that are in flight still arrive.
constexpr size_t kQueueHighWaterBytes = 256 << 10;
// A client with more unread bytes is disconnected. Limits the memory for one slow client.
constexpr size_t kMaxQueuedBytes = 4 << 20;

}  // namespace es::http
