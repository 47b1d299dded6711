#include "services/shared/http/connection.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <utility>

#include "core/base/ascii.h"
#include "platform/linux/loop/stream.h"

namespace es::http {

namespace {

// Limit for unparsed input, such as pipelined requests. Beyond it, input waits in the kernel.
constexpr size_t kMaxInputBytes = 64 << 10;
// Limit for the rest of a body that is read only to be dropped. Beyond it, the connection closes.
constexpr uint64_t kMaxDiscardedBytes = 64 << 20;
// The client of an upgraded connection shuts down its sending side at once, so only poll(2) detects
// a hang-up. This is how long such a connection may outlive its client.
constexpr int64_t kHangUpCheckIntervalMs = 2'000;
// How often to retry a write to the full descriptor of pass_input(). Short, as users type into it.
constexpr Duration kInputRetryInterval = milliseconds(20);

// Replaces control characters, so that a value cannot start another header.
void put_header(std::string& out, const Header& header) {
  out += header.name;
  out += ": ";
  for (const char c : header.value) out.push_back(static_cast<unsigned char>(c) < 0x20 ? ' ' : c);
  out += "\r\n";
}

bool has_no_body(int status) { return status < 200 || status == 204 || status == 304; }

}  // namespace

Connection::Connection(loop::Loop& loop, Owner& owner)
    : owner_(owner),
      parser_(*this),
      input_retry_(loop, [this] { write_input(); }),
      timer_(loop, [this] { on_timeout(); }),
      pipe_(loop.native(), this, loop::init_pipe) {}

Connection::~Connection() { ES_ASSERT(is_closed()); }

bool Connection::accept(const loop::Handle<uv_pipe_t>& listener) {
  return uv_accept(listener.stream(), pipe_.stream()) == 0;
}

void Connection::adopt(os::FileHandle socket) {
  ES_ASSERT(uv_pipe_open(pipe_.get(), socket.release()) == 0);
}

void Connection::open() {
  begin_request();
  update_reading();
}

void Connection::refuse(int status, std::string_view message) {
  begin_request();
  reject(status, message);
  update_reading();
}

void Connection::close() {
  if (phase_ == Phase::kClosed) return;
  phase_ = Phase::kClosed;
  if (current_.is_streamed) shutdown(descriptor(), SHUT_RDWR);  // The socket may be lent.
  pipe_.reset();
  timer_.cancel();
  input_retry_.cancel();
  notify_gone();
  sink_.reset();
  owner_.on_closed();
}

void Connection::notify_gone() {
  is_responding_ = false;
  const auto pending = pending_.lock();
  if (!pending || pending->exchange == nullptr) return;
  pending->exchange = nullptr;
  const auto drained = std::exchange(pending->drained_callback, nullptr);
  if (const auto callback = std::exchange(pending->gone_callback, nullptr)) callback();
}

// --- reading ---

void Connection::begin_request() {
  phase_ = Phase::kReading;
  current_ = {};
  arm(owner_.timeouts().idle_ms);
}

void Connection::update_reading() {
  if (phase_ == Phase::kClosed) return;
  const bool wanted = !input_ended_ && input_.size() < kMaxInputBytes;
  if (wanted == is_reading_) return;
  is_reading_ = wanted;
  if (wanted)
    loop::start_reading<&Connection::on_read>(pipe_);
  else
    uv_read_stop(pipe_.stream());
}

void Connection::on_read(ssize_t size, const char* bytes) {
  if (size > 0)
    on_input({bytes, static_cast<size_t>(size)});
  else if (size == UV_EOF)
    on_input_end();
  else if (size < 0)
    close();
}

void Connection::on_input(std::string_view bytes) {
  if (phase_ == Phase::kLingering) return discard(bytes.size());
  const bool had_begun = parser_.has_begun();
  input_.append(bytes);
  if (input_to_) return write_input();
  pump();
  // A request has one deadline, which starts with its first byte, so a client cannot keep its
  // connection by sending a byte a minute.
  if (phase_ == Phase::kReading && !had_begun && parser_.has_begun())
    arm(owner_.timeouts().idle_ms);
  update_reading();
}

// The client has finished sending. It may still wait for a complete response; but if it is
// receiving a stream, it has disconnected.
void Connection::on_input_end() {
  input_ended_ = true;
  update_reading();
  if (phase_ == Phase::kReading && parser_.has_begun())
    return reject(400, "the request is incomplete");
  if (phase_ != Phase::kResponding ||
      (current_.head_was_sent && is_responding_ && !current_.is_upgraded))
    close();
}

void Connection::pump() {
  if (is_pumping_) return;
  is_pumping_ = true;
  while (phase_ == Phase::kReading && !input_.empty() && !current_.is_body_paused) {
    const RequestParser::FeedResult fed = parser_.feed(input_);
    if (phase_ == Phase::kClosed) break;
    input_.erase(0, fed.consumed);
    if (fed.error) {
      reject(fed.error->status, fed.error->message);
    } else if (fed.complete) {
      on_request_complete();
    } else if (std::exchange(current_.wants_continue, false)) {
      output_ += "HTTP/1.1 100 Continue\r\n\r\n";
      flush();
    }
  }
  is_pumping_ = false;
  update_reading();
}

bool Connection::on_head(const Request& head, bool has_body) {
  current_.is_head_request = head.method == "HEAD";
  current_.is_http_1_0 = head.is_http_1_0;
  current_.keep_alive = head.keep_alive;
  if (!has_body) return true;
  is_responding_ = true;
  const auto pending = std::make_shared<PendingResponse>(this);
  pending_ = pending;
  sink_ = owner_.handler().stream(head, Responder(pending));
  const bool has_responded = !is_responding_;
  current_.streams_body = sink_ != nullptr || has_responded;
  if (!current_.streams_body) {
    pending->exchange = nullptr;
    is_responding_ = false;
  }
  const auto expect = find_header(head.headers, "Expect");
  current_.wants_continue =
      !has_responded && expect && equal_ignoring_case(*expect, "100-continue");
  return !current_.streams_body;
}

void Connection::on_body(std::string_view chunk) {
  if (phase_ != Phase::kReading) return;
  if (!sink_ || !is_responding_) return discard(chunk.size());
  if (!current_.is_body_paused) arm(owner_.timeouts().idle_ms);
  sink_->on_chunk(chunk);
}

// Drops input after a response that came before the end of the body. It must still be read:
// otherwise the client fails to write before it reads the response.
void Connection::discard(size_t byte_count) {
  current_.discarded_bytes += byte_count;
  if (current_.discarded_bytes > kMaxDiscardedBytes) close();
}

void Connection::on_request_complete() {
  Request request = parser_.take();
  phase_ = Phase::kResponding;
  timer_.cancel();
  if (current_.streams_body) {
    if (const auto sink = std::move(sink_); sink && is_responding_) sink->on_end();
    if (!is_responding_ && queued_bytes() == 0) on_response_sent();
    return;
  }
  is_responding_ = true;
  const auto pending = std::make_shared<PendingResponse>(this);
  pending_ = pending;
  owner_.handler().handle(std::move(request), Responder(pending));
}

void Connection::pause_body(bool paused) {
  if (current_.is_body_paused == paused || phase_ != Phase::kReading) return;
  current_.is_body_paused = paused;
  if (paused) {
    timer_.cancel();
  } else {
    arm(owner_.timeouts().idle_ms);
    pump();
  }
}

void Connection::reject(int status, std::string_view message) {
  notify_gone();  // first: the sink may own the last responder, which responds when destroyed
  sink_.reset();
  if (current_.head_was_sent || phase_ == Phase::kClosed) return close();
  phase_ = Phase::kResponding;
  current_.keep_alive = false;
  send(error_response(status, message));
}

// --- responding ---

void Connection::put_head(int status, const Headers& headers, const std::string& framing) {
  current_.head_was_sent = true;
  output_ += "HTTP/1.1 " + std::to_string(status) + " ";
  output_ += reason_phrase(status);
  output_ += "\r\n";
  for (const Header& header : owner_.common_headers()) put_header(output_, header);
  for (const Header& header : headers) put_header(output_, header);
  output_ += framing;
  if (!current_.keep_alive)
    output_ +=
        current_.is_upgraded ? "Connection: Upgrade\r\nUpgrade: tcp\r\n" : "Connection: close\r\n";
  output_ += "\r\n";
}

void Connection::send(Response response) {
  is_responding_ = false;
  const std::string length = "Content-Length: " + std::to_string(response.body.size()) + "\r\n";
  put_head(response.status, response.headers,
           has_no_body(response.status) ? std::string() : length);
  if (!current_.is_head_request && !has_no_body(response.status)) output_ += response.body;
  flush();
}

void Connection::start(int status, Headers headers) {
  current_.is_streamed = true;
  current_.is_upgraded = status == 101;
  current_.is_chunked = !current_.is_http_1_0 && !current_.is_upgraded;
  if (!current_.is_chunked)
    current_.keep_alive = false;  // the end of the connection is the end of the body
  put_head(status, headers, current_.is_chunked ? "Transfer-Encoding: chunked\r\n" : std::string());
  flush();
}

void Connection::write(std::string_view chunk) {
  if (current_.is_head_request) return;
  if (queued_bytes() + chunk.size() > kMaxQueuedBytes) return close();
  if (current_.is_chunked) {
    std::array<char, 24> size{};
    std::snprintf(size.data(), size.size(), "%zx\r\n", chunk.size());
    output_ += size.data();
  }
  output_ += chunk;
  if (current_.is_chunked) output_ += "\r\n";
  flush();
}

void Connection::finish() {
  is_responding_ = false;
  if (current_.is_chunked && !current_.is_head_request) output_ += "0\r\n\r\n";
  if (queued_bytes() == 0)
    on_response_sent();
  else
    flush();
}

void Connection::abandon() {
  if (current_.head_was_sent) return close();
  send(error_response(500, "internal error: the request got no response"));
}

int Connection::descriptor() const {
  int number = -1;
  uv_fileno(reinterpret_cast<const uv_handle_t*>(pipe_.stream()), &number);
  return number;
}

Hijacked Connection::hijack() {
  Hijacked taken{os::FileHandle(fcntl(descriptor(), F_DUPFD_CLOEXEC, 0)),
                 std::exchange(input_, {})};
  close();
  return taken;
}

LentSocket Connection::lend() {
  ES_ASSERT(current_.is_streamed && queued_bytes() == 0);
  return {os::FileHandle(fcntl(descriptor(), F_DUPFD_CLOEXEC, 0)), current_.is_chunked,
          owner_.timeouts().stream_write_ms};
}

std::optional<uint32_t> Connection::peer_uid() const {
#ifndef __APPLE__
  ucred peer{};
  socklen_t size = sizeof peer;
  if (getsockopt(descriptor(), SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 && peer.uid != uid_t(-1))
    return peer.uid;
#endif
  return std::nullopt;
}

void Connection::pass_input(os::FileHandle to) {
  current_.keep_alive = false;  // no request can follow
  input_to_ = std::move(to);
  write_input();
}

void Connection::write_input() {
  const ssize_t written = ::write(input_to_.get(), input_.data(), input_.size());
  if (written >= 0 || errno != EAGAIN)
    input_.erase(0, written < 0 ? input_.size() : static_cast<size_t>(written));
  if (!input_.empty()) input_retry_.after(kInputRetryInterval);
  update_reading();
}

void Connection::flush() {
  if (phase_ == Phase::kClosed || in_flight_bytes_ > 0 || output_.empty()) return;
  in_flight_bytes_ = output_.size();
  if (loop::write<&Connection::on_written>(pipe_, std::exchange(output_, {})) != 0) return close();
  if (phase_ == Phase::kResponding)
    arm(current_.is_streamed ? owner_.timeouts().stream_write_ms : owner_.timeouts().idle_ms);
}

void Connection::on_written(int status) {
  in_flight_bytes_ = 0;
  if (status < 0) return close();
  if (!output_.empty()) return flush();
  if (!is_responding_) return on_response_sent();
  if (phase_ == Phase::kResponding) timer_.cancel();
  if (current_.is_upgraded) arm(kHangUpCheckIntervalMs);
  if (const auto pending = pending_.lock(); pending && pending->drained_callback) {
    const auto callback = pending->drained_callback;  // the callback may replace itself
    callback();
  }
}

// Called when the whole response has been written.
void Connection::on_response_sent() {
  if (phase_ != Phase::kResponding) return;  // the request's body is not complete
  if (!current_.keep_alive || input_ended_) return linger();
  begin_request();
  pump();
}

void Connection::linger() {
  phase_ = Phase::kLingering;
  if (input_ended_) return close();
  input_.clear();
  if (loop::shutdown_write(pipe_) != 0) return close();
  arm(owner_.timeouts().linger_ms);
  update_reading();
}

void Connection::arm(int64_t timeout_ms) {
  if (phase_ != Phase::kClosed) timer_.after(milliseconds(timeout_ms));
}

void Connection::on_timeout() {
  if (current_.is_upgraded && is_responding_ && queued_bytes() == 0) {
    pollfd client{descriptor(), 0, 0};
    if (poll(&client, 1, 0) == 0) return arm(kHangUpCheckIntervalMs);
  }
  if (phase_ != Phase::kReading || !parser_.has_begun()) return close();
  reject(408, parser_.awaits_body() ? "timed out waiting for the rest of the request's body"
                                    : "timed out waiting for the rest of the request's headers");
}

}  // namespace es::http
