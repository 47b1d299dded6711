#pragma once
// TlsConnection: a TCP connection with TLS and frames. It is open when both sides have completed
// the handshake and sent Hello. It reports everything to its listener, but nothing after it is
// closed.

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "core/model/address.h"
#include "platform/linux/loop/handle.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/loop/timer.h"
#include "platform/linux/transport/direct_connection.h"
#include "platform/linux/transport/frame.h"
#include "platform/linux/transport/segment_size.h"
#include "platform/linux/transport/tls_session.h"

namespace es::transport {

enum class CloseKind {
  kByUs,         // close() was called
  kByPeer,       // the peer sent close_notify
  kLost,         // reset, timed out, or ended without close_notify: the peer is gone or restarted
  kUnreachable,  // a dial failed
  kRefused,      // we refuse the peer or the peer refuses us
  kProtocol,     // not our protocol, or over a limit
};

// Signs that the path drops large packets.
enum class Stall {
  kNone,
  // Data was not acknowledged in time. Or the peer reset the connection, which is how this side
  // learns that the peer's data was not.
  kPossible,
  kInHandshake,  // TCP's handshake worked, and then the peer was silent in that of TLS
};

struct Closed {
  CloseKind kind = CloseKind::kByUs;
  std::string reason;  // for the log
  Stall stall = Stall::kNone;

  // True if the peer's process or the way to it is gone. False if one side ended the connection.
  bool was_reset() const { return kind == CloseKind::kLost || kind == CloseKind::kUnreachable; }
};

class TlsConnection {
 public:
  struct Limits {
    // Must exceed kMaxMemberFrameBytes, or the largest message could never be queued.
    size_t send_queue_bytes = 8 * 1024 * 1024;
    // From the dial or the accept to the peer's Hello. Must exceed
    // TlsTransport::Limits::handshake_grace_period.
    Duration handshake_timeout = seconds(5);
    // An unauthenticated peer may send one request, within this time after its Hello. A joiner
    // sends it at once. See docs/internals/design/security.md#authorization.
    Duration request_timeout = seconds(3);
    // From that request to the reply. Must exceed the time for which a joiner waits (20 s).
    Duration reply_timeout = seconds(30);
    Duration linger_timeout = seconds(1);  // time for the reply to reach the peer
  };

  // Called on the loop. The calls may close the connection, but must not destroy it.
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void on_open() = 0;
    virtual void on_message(std::string_view payload) = 0;
    // Called once, also from inside close().
    virtual void on_closed(const Closed& closed) = 0;
  };

  // `listener` must outlive the connection.
  TlsConnection(loop::Loop& loop, TlsSession session, TlsSession::Side side, Limits limits,
                Listener& listener);
  TlsConnection(const TlsConnection&) = delete;
  TlsConnection& operator=(const TlsConnection&) = delete;

  // Call one of these, once. on_closed reports errors.
  void dial(const SocketAddress& address, Hello hello, SegmentSize segment_size);
  void accept(loop::Handle<uv_tcp_t> accepted);

  // Queues the payload until the connection is open. Errors: kLimit if the queue is full (the
  // payload is dropped) or the payload is larger than a frame; kUnavailable after it is closed.
  Status send(std::string payload);
  // Extends the timeouts for unacknowledged data, and for a dial that has just begun.
  void set_extra_timeout(Duration extra);
  // Drops queued messages.
  void close(const Closed& why);
  // Gives the socket and the session away, and closes this object. Returns nothing unless a member is
  // at the other end. Do not call it from a callback, in which the session may still have input.
  std::optional<DirectConnection> detach();
  // Call this when an unauthenticated peer has sent its request.
  void start_reply_timeout() { deadline_.after(limits_.reply_timeout); }
  // Call this after the reply: closes the connection after `linger_timeout`, if the peer has not.
  void start_linger_timeout() { deadline_.after(limits_.linger_timeout); }

  bool is_closed() const { return state_ == State::kClosed; }
  size_t queued_bytes() const { return queued_bytes_; }
  const SocketAddress& address() const { return address_; }
  Channel channel() const { return hello_.channel; }
  uint64_t ticket() const { return hello_.ticket; }
  // Pre: the connection is open.
  const std::optional<PeerIdentity>& peer() const { return session_.peer(); }

 private:
  enum class State { kNew, kConnecting, kHandshake, kAwaitingHello, kOpen, kClosed };

  void start();
  void on_connected(int status);
  void on_read(ssize_t count, const char* bytes);
  void handshake();
  void send_hello();
  void read_frames();
  void on_frame(const FrameReader::Frame& frame);
  void on_hello(std::string_view payload);
  void flush();
  void encrypt_queued();
  size_t take_from_queue(char* to, size_t room);
  void write_out();
  void on_written(int status);
  void on_deadline();
  void fail(CloseKind kind, std::string reason) { close({kind, std::move(reason)}); }
  void fail_io(int code);

  loop::Loop& loop_;
  TlsSession session_;
  TlsSession::Side side_;
  Limits limits_;
  Listener& listener_;
  State state_ = State::kNew;
  SocketAddress address_;
  Hello hello_;            // as the side that dials has chosen it
  Instant last_received_;  // or when TCP's handshake ended
  FrameReader reader_;
  std::deque<std::string> queue_;
  size_t front_sent_ = 0;  // encrypted bytes of queue_.front(), including the header
  size_t queued_bytes_ = 0;
  uint64_t encrypted_bytes_ = 0;
  bool writing_ = false;  // a write is in progress
  Duration extra_timeout_;
  loop::Timer deadline_;
  loop::Handle<uv_tcp_t> tcp_;  // last: nothing calls back into a half-destroyed object
};

}  // namespace es::transport
