#pragma once
// Responder: answers one request, now or later. A handler can keep and copy it; all copies refer to
// the same answer. If the client or the server is gone, calls do nothing. Use it on the loop's
// thread only. If the last copy is destroyed without an answer, the client gets status 500.

#include <cstddef>
#include <functional>
#include <memory>
#include <string_view>

#include "platform/linux/os/file_handle.h"
#include "services/http/message.h"

namespace es::http {

// A connection that no longer speaks HTTP.
struct Hijacked {
  os::FileHandle socket;  // does not block; empty: the client is gone
  std::string input;      // what has arrived after the request
};

// Receives an answer. Implemented by connections and tests.
class Exchange {
 public:
  virtual ~Exchange() = default;
  virtual void send(Response response) = 0;
  virtual void start(int status, Headers headers) = 0;
  virtual void write(std::string_view piece) = 0;
  virtual void finish() = 0;
  virtual void abandon() = 0;  // the last Responder is gone without an answer
  virtual size_t queued_bytes() const = 0;
  virtual void pause_body(bool paused) = 0;
  virtual Hijacked hijack() { return {}; }
  virtual void pass_input(os::FileHandle) {}
};

// Shared by all copies of a Responder. The exchange keeps a weak reference.
struct Answer {
  explicit Answer(Exchange* to) : exchange(to) {}
  Answer(const Answer&) = delete;
  Answer& operator=(const Answer&) = delete;
  ~Answer();

  Exchange* exchange;    // null once the answer is finished or the client is gone
  bool started = false;  // start() was called
  std::function<void()> gone_callback;
  std::function<void()> drained_callback;
};

class Responder {
 public:
  explicit Responder(std::shared_ptr<Answer> answer) : answer_(std::move(answer)) {}

  // Sends the whole answer. Pre: start() was not called.
  void send(Response response) const;

  // Send an answer in pieces: start, write…, finish. Each piece is sent immediately. With status
  // 101, they are sent as they are, and the connection ends with them.
  void start(int status, Headers headers) const;
  void write(std::string_view piece) const;
  void finish() const;
  // Breaks off an answer in pieces, so that the client knows that it is incomplete.
  void abort() const;
  // Takes the connection away from the server, instead of an answer.
  Hijacked hijack() const;
  // Writes all that the client sends after its request to `to`, which must not block, as fast as it
  // is read there.
  void pass_input(os::FileHandle to) const;

  bool started() const { return answer_->started; }
  // The answer is finished, or the client is gone.
  bool gone() const { return answer_->exchange == nullptr; }
  // Bytes that were written, but that the client has not read yet. From kManyQueuedBytes on, a
  // source that can wait should wait. Beyond kMaxQueuedBytes, the client is disconnected.
  size_t queued_bytes() const;

  // Called once, if the client is gone before the answer is finished. Functions of this class may
  // call it before they return.
  void on_gone(std::function<void()> callback) const {
    answer_->gone_callback = std::move(callback);
  }
  // Called each time the client has read all queued bytes.
  void on_drained(std::function<void()> callback) const {
    answer_->drained_callback = std::move(callback);
  }

  // Pauses or resumes the pieces of a streamed request body.
  void pause_body(bool paused) const;

 private:
  std::shared_ptr<Answer> answer_;
};

constexpr size_t kManyQueuedBytes = 256 << 10;
constexpr size_t kMaxQueuedBytes = 4 << 20;

}  // namespace es::http
