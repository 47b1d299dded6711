#include "platform/linux/transport/tls_connection.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <fcntl.h>
#include <algorithm>
#include <array>

#include "core/wire/codec.h"
#include "platform/linux/transport/sockets.h"

namespace es::transport {

namespace {

constexpr size_t kRecordSize = 4096;  // MBEDTLS_SSL_OUT_CONTENT_LEN
// Encryption runs at most this far ahead of the socket. The rest stays in the queue, where it
// counts against Limits::send_queue_bytes.
constexpr size_t kMaxPendingCiphertextBytes = 64 * 1024;
// An idle connection keeps an output buffer for small frames, and frees a larger one.
constexpr size_t kMaxIdleOutputBytes = 1024;
// Idle time before TCP keepalive probes, which detect a dead peer when nothing is being sent.
constexpr unsigned kKeepAliveSeconds = 15;
// RFC 8446 §5.5 limits how much data one key may encrypt, and mbedTLS has no KeyUpdate. So the
// connection closes, and the next message opens a new one.
constexpr uint64_t kMaxBytesPerKey = uint64_t{64} << 30;

// A handshake that times out has stalled if the peer was silent for this long. Must exceed half of
// Limits::handshake_timeout, which is the longest silence that a long round trip alone can cause.
constexpr Duration kHandshakeStallTimeout = seconds(3);

// A peer that acknowledges no data for this long is gone (RFC 5482). Bulk data may cross slow
// links, but a path that drops its packets must be noticed within 15 s.
Duration user_timeout(Channel channel) {
  return channel == Channel::kControl ? seconds(3) : seconds(12);
}

void set_user_timeout(const loop::Handle<uv_tcp_t>& tcp, Duration timeout) {
  int fd = -1;
  if (uv_fileno(tcp.handle(), &fd) != 0) return;
  const auto value = static_cast<unsigned>(timeout.ms());
  setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &value, sizeof value);
}

}  // namespace

TlsConnection::TlsConnection(loop::Loop& loop, TlsSession session, TlsSession::Side side,
                             Limits limits, Listener& listener)
    : loop_(loop),
      session_(std::move(session)),
      side_(side),
      limits_(limits),
      listener_(listener),
      reader_(kMaxUnauthenticatedFrameBytes),
      deadline_(loop, [this] { on_deadline(); }),
      tcp_(loop.native(), this, uv_tcp_init) {
  deadline_.after(limits.handshake_timeout);
}

void TlsConnection::dial(const SocketAddress& address, Hello hello, SegmentSize segment_size) {
  ES_ASSERT(state_ == State::kNew);
  state_ = State::kConnecting;
  address_ = address;
  hello_ = hello;
  const auto native = to_native(address);
  if (!native.ok()) return fail(CloseKind::kUnreachable, native.error().message);
  if (segment_size == SegmentSize::kSmall) use_small_segments(tcp_, native->ss_family);
  const int code = loop::connect<&TlsConnection::on_connected>(tcp_, *native);
  if (code != 0) fail(CloseKind::kUnreachable, uv_strerror(code));
}

void TlsConnection::on_connected(int status) {
  if (status != 0) return fail(CloseKind::kUnreachable, uv_strerror(status));
  start();
}

void TlsConnection::accept(loop::Handle<uv_tcp_t> accepted) {
  ES_ASSERT(state_ == State::kNew);
  tcp_ = std::move(accepted);
  tcp_.adopt(this);
  address_ = address_of(tcp_, uv_tcp_getpeername);
  start();
}

void TlsConnection::start() {
  state_ = State::kHandshake;
  last_received_ = loop_.now();
  uv_tcp_nodelay(tcp_.get(), 1);
  uv_tcp_keepalive(tcp_.get(), 1, kKeepAliveSeconds);
  set_user_timeout(tcp_, user_timeout(channel()) + extra_timeout_);
  const int code = loop::start_reading<&TlsConnection::on_read>(tcp_);
  if (code != 0) return fail(CloseKind::kLost, uv_strerror(code));
  handshake();
  flush();
}

void TlsConnection::on_read(ssize_t count, const char* bytes) {
  if (count == 0) return;
  if (count == UV_EOF) return fail(CloseKind::kLost, "the peer closed the connection unexpectedly");
  if (count < 0) return fail_io(static_cast<int>(count));
  last_received_ = loop_.now();
  session_.feed({bytes, static_cast<size_t>(count)});
  if (state_ == State::kHandshake) handshake();
  if (state_ == State::kAwaitingHello || state_ == State::kOpen) read_frames();
  flush();
}

void TlsConnection::handshake() {
  const auto done = session_.handshake();
  if (!done.ok()) {
    const bool refused = done.error().code == Errc::kUnauthorized;
    return fail(refused ? CloseKind::kRefused : CloseKind::kProtocol, done.error().message);
  }
  if (!*done) return;
  state_ = State::kAwaitingHello;
  if (session_.peer()) reader_.set_max_payload(kMaxMemberFrameBytes);
  send_hello();
}

// A TLS 1.3 client completes the handshake before the server has checked its certificate. The
// server's Hello proves that the server accepted it.
void TlsConnection::send_hello() {
  const std::string hello = wire::encode(hello_);
  const auto header = frame_header(FrameKind::kHello, hello.size());
  const Status written = session_.write(std::string(header.begin(), header.end()) + hello);
  if (!written.ok()) fail(CloseKind::kLost, written.error().message);
}

void TlsConnection::read_frames() {
  std::array<char, kRecordSize> plain;
  while (state_ != State::kClosed) {
    const auto count = session_.read(plain.data(), plain.size());
    if (!count.ok()) {
      const Error& error = count.error();
      if (error.code == Errc::kUnavailable) return fail(CloseKind::kByPeer, error.message);
      if (error.code == Errc::kUnauthorized) return fail(CloseKind::kRefused, error.message);
      return fail(CloseKind::kProtocol, error.message);
    }
    if (*count == 0) return;
    reader_.append({plain.data(), *count});
    while (state_ != State::kClosed) {
      const auto frame = reader_.next();
      if (!frame.ok()) return fail(CloseKind::kProtocol, frame.error().message);
      if (!frame->has_value()) break;
      on_frame(**frame);
    }
  }
}

void TlsConnection::on_frame(const FrameReader::Frame& frame) {
  if (state_ == State::kAwaitingHello) {
    if (frame.kind != static_cast<uint8_t>(FrameKind::kHello))
      return fail(CloseKind::kProtocol, "the peer sent no Hello frame");
    return on_hello(frame.payload);
  }
  // Skips kinds that this version does not know, so that newer peers may send them.
  if (frame.kind == static_cast<uint8_t>(FrameKind::kMessage)) listener_.on_message(frame.payload);
}

void TlsConnection::on_hello(std::string_view payload) {
  const auto hello = wire::decode<Hello>(payload);
  if (!hello.ok() || hello->version == 0 || hello->channel > Channel::kBulk) {
    return fail(CloseKind::kProtocol, "the peer sent an invalid Hello frame");
  }
  state_ = State::kOpen;
  deadline_.cancel();
  if (side_ == TlsSession::Side::kServer) {
    hello_ = {.channel = hello->channel, .ticket = session_.peer() ? hello->ticket : 0};
    set_user_timeout(tcp_, user_timeout(channel()) + extra_timeout_);
    if (!session_.peer()) deadline_.after(std::min(limits_.request_timeout, limits_.reply_timeout));
  }
  listener_.on_open();
}

void TlsConnection::set_extra_timeout(Duration extra) {
  extra_timeout_ = extra;
  if (state_ == State::kConnecting) deadline_.after(limits_.handshake_timeout + extra);
  if (state_ == State::kOpen) set_user_timeout(tcp_, user_timeout(channel()) + extra);
}

Status TlsConnection::send(std::string payload) {
  if (state_ == State::kClosed) return unavailable("the connection is closed");
  if (payload.size() > kMaxMemberFrameBytes)
    return over_limit("a message of " + std::to_string(payload.size()) +
                      " bytes is larger than a frame");
  const size_t size = kFrameHeaderSize + payload.size();
  if (queued_bytes_ + size > limits_.send_queue_bytes)
    return over_limit("the queue to " + address_.to_string() + " is full");
  queued_bytes_ += size;
  queue_.push_back(std::move(payload));
  if (state_ == State::kOpen) flush();
  return {};
}

// Writes as much as the kernel accepts now; on_written continues with the rest.
void TlsConnection::flush() {
  while (state_ != State::kClosed && !writing_) {
    if (state_ == State::kOpen) encrypt_queued();
    if (session_.output().empty()) break;
    write_out();
  }
  if (!writing_ && queue_.empty() && encrypted_bytes_ > kMaxBytesPerKey) {
    close({CloseKind::kByUs, "the TLS key usage limit was reached"});
  }
}

void TlsConnection::encrypt_queued() {
  std::array<char, kRecordSize> record;
  while (!queue_.empty() && session_.output().size() < kMaxPendingCiphertextBytes) {
    const size_t size = take_from_queue(record.data(), record.size());
    encrypted_bytes_ += size;
    const Status written = session_.write({record.data(), size});
    if (!written.ok()) return fail(CloseKind::kLost, written.error().message);
  }
}

// Small frames share a record.
size_t TlsConnection::take_from_queue(char* to, size_t room) {
  size_t filled = 0;
  while (filled < room && !queue_.empty()) {
    const std::string& payload = queue_.front();
    const auto header = frame_header(FrameKind::kMessage, payload.size());
    const std::string_view rest =
        front_sent_ < header.size()
            ? std::string_view(header.data(), header.size()).substr(front_sent_)
            : std::string_view(payload).substr(front_sent_ - header.size());
    const size_t count = std::min(rest.size(), room - filled);
    std::copy_n(rest.begin(), count, to + filled);
    filled += count;
    front_sent_ += count;
    queued_bytes_ -= count;
    if (front_sent_ < header.size() + payload.size()) continue;
    front_sent_ = 0;
    queue_.pop_front();
  }
  return filled;
}

void TlsConnection::write_out() {
  std::string& output = session_.output();
  const uv_buf_t now = uv_buf_init(output.data(), static_cast<unsigned>(output.size()));
  const int taken = uv_try_write(tcp_.stream(), &now, 1);
  if (taken < 0 && taken != UV_EAGAIN) return fail_io(taken);
  output.erase(0, static_cast<size_t>(std::max(taken, 0)));
  if (output.empty()) {
    if (queue_.empty() && output.capacity() > kMaxIdleOutputBytes) std::string().swap(output);
    return;
  }
  const int code = loop::write<&TlsConnection::on_written>(tcp_, std::exchange(output, {}));
  if (code != 0) return fail(CloseKind::kLost, uv_strerror(code));
  writing_ = true;
}

void TlsConnection::on_written(int status) {
  writing_ = false;
  if (status != 0) return fail_io(status);
  flush();
}

// `code`: the error of a read or a write, from libuv.
void TlsConnection::fail_io(int code) {
  const bool is_in_handshake = code == UV_ETIMEDOUT && state_ != State::kOpen;
  close({CloseKind::kLost, uv_strerror(code),
         is_in_handshake ? Stall::kInHandshake : Stall::kPossible});
}

void TlsConnection::on_deadline() {
  if (state_ == State::kConnecting) return fail(CloseKind::kUnreachable, "no answer");
  if (state_ == State::kOpen) return fail(CloseKind::kByUs, "an unauthenticated peer timed out");
  const bool is_silent = loop_.now() - last_received_ >= kHandshakeStallTimeout;
  close({CloseKind::kProtocol, "the peer did not complete the handshake in time",
         is_silent ? Stall::kInHandshake : Stall::kPossible});
}

std::optional<DirectConnection> TlsConnection::detach() {
  int fd = -1;
  if (state_ != State::kOpen || writing_ || !session_.peer() || uv_fileno(tcp_.handle(), &fd) != 0)
    return std::nullopt;
  os::FileHandle socket(fcntl(fd, F_DUPFD_CLOEXEC, 0));
  if (!socket) return std::nullopt;
  set_user_timeout(tcp_, {});
  state_ = State::kClosed;
  tcp_.reset();
  listener_.on_closed({CloseKind::kByUs, "it carries a stream"});
  return DirectConnection{session_.peer()->node, ticket(), side_ == TlsSession::Side::kClient,
                          std::move(socket), std::move(session_)};
}

void TlsConnection::close(const Closed& why) {
  if (state_ == State::kClosed) return;
  if (state_ == State::kOpen || state_ == State::kAwaitingHello) session_.send_close_notify();
  state_ = State::kClosed;
  std::string& output = session_.output();  // close_notify, or the alert for a refusal
  if (!output.empty() && !writing_) {
    const uv_buf_t last = uv_buf_init(output.data(), static_cast<unsigned>(output.size()));
    uv_try_write(tcp_.stream(), &last, 1);
  }
  std::string().swap(output);
  deadline_.cancel();
  queue_.clear();
  queued_bytes_ = 0;
  tcp_.reset();
  listener_.on_closed(why);
}

}  // namespace es::transport
