#pragma once
// Connection: the server's connection to one client. It handles requests one at a time, in order.
// Meanwhile, further data waits in a buffer of limited size, then in the kernel. The server owns
// the connection, and deletes it after Owner::on_closed().

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "platform/linux/loop/handle.h"
#include "platform/linux/loop/timer.h"
#include "services/shared/http/handler.h"
#include "services/shared/http/request_parser.h"

namespace es::http {

struct Timeouts {
  // Limit for the time between requests, for receiving a whole request or one chunk of a streamed
  // body, and for writing a response. Keeps slow clients from using up max_connections.
  int64_t idle_ms = 60'000;
  // Time for the client to read the last response before the socket is closed (RFC 9112 §9.6).
  int64_t linger_ms = 2'000;
  // Limit for writing one chunk of a streamed response. Long, because the client may feed a pager.
  int64_t stream_write_ms = 3'600'000;
};

class Connection final : public Exchange, private RequestParser::Events {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual Handler& handler() = 0;
    virtual const Headers& common_headers() const = 0;
    virtual const Timeouts& timeouts() const = 0;
    // Called after a connection has closed. Its functions may still be on the stack: delete it in a
    // later turn of the loop.
    virtual void on_closed() = 0;
  };

  Connection(loop::Loop& loop, Owner& owner);
  // Pre: is_closed().
  ~Connection() override;

  // Accepts the waiting client. False if it is gone.
  bool accept(const loop::Handle<uv_pipe_t>& listener);
  // Takes a connected socket instead.
  void adopt(os::FileHandle socket);
  // Starts to read requests. Pre: accept() or adopt().
  void open();
  // Sends this error without waiting for a request, and closes. Call it instead of open().
  void refuse(int status, std::string_view message);
  void close();
  bool is_closed() const { return phase_ == Phase::kClosed; }
  bool is_idle() const { return phase_ == Phase::kReading || phase_ == Phase::kLingering; }

 private:
  enum class Phase {
    kReading,     // a request, or waiting for the next one
    kResponding,  // the request is complete; its response is not
    kLingering,   // the last response is sent; further input is dropped
    kClosed,
  };
  // What starts afresh with each request.
  struct RequestState {
    bool is_head_request = false;
    bool is_http_1_0 = false;
    bool keep_alive = true;
    bool wants_continue = false;  // the client waits for "100 Continue"
    bool streams_body = false;
    bool is_body_paused = false;
    uint64_t discarded_bytes = 0;
    bool head_was_sent = false;
    bool is_streamed = false;  // the response is sent in chunks
    bool is_chunked = false;
    bool is_upgraded = false;
  };

  void send(Response response) override;
  void start(int status, Headers headers) override;
  void write(std::string_view chunk) override;
  void finish() override;
  void abandon() override;
  size_t queued_bytes() const override { return output_.size() + in_flight_bytes_; }
  void pause_body(bool paused) override;
  Hijacked hijack() override;
  LentSocket lend() override;
  std::optional<uint32_t> peer_uid() const override;
  void pass_input(os::FileHandle to) override;
  int descriptor() const;

  bool on_head(const Request& head, bool has_body) override;
  void on_body(std::string_view chunk) override;

  void on_read(ssize_t size, const char* bytes);
  void on_input(std::string_view bytes);
  void on_input_end();
  void on_written(int status);
  void on_timeout();

  void pump();
  void write_input();
  void on_request_complete();
  void reject(int status, std::string_view message);
  void put_head(int status, const Headers& headers, const std::string& framing);
  void flush();
  void on_response_sent();
  void begin_request();
  void linger();
  void discard(size_t byte_count);
  void update_reading();
  void arm(int64_t timeout_ms);
  void notify_gone();

  Owner& owner_;
  Phase phase_ = Phase::kReading;
  RequestParser parser_;
  std::string input_;  // not parsed yet
  bool is_reading_ = false;
  bool is_pumping_ = false;
  bool input_ended_ = false;

  RequestState current_;
  std::unique_ptr<BodySink> sink_;
  std::weak_ptr<PendingResponse> pending_;
  bool is_responding_ = false;  // the response is expected or in progress

  std::string output_;
  size_t in_flight_bytes_ = 0;  // of the write in progress

  os::FileHandle input_to_;  // see Responder::pass_input()
  loop::Timer input_retry_;
  loop::Timer timer_;
  loop::Handle<uv_pipe_t> pipe_;
};

}  // namespace es::http
