#pragma once
// TlsConnection: a TCP connection with TLS and frames. It is open when both sides have verified and
// greeted each other. It reports everything to its listener, but nothing after it is closed.

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "core/model/address.h"
#include "platform/linux/loop/handle.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/loop/timer.h"
#include "platform/linux/transport/frame.h"
#include "platform/linux/transport/tls_session.h"

namespace es::transport {

enum class CloseKind {
  kByUs,         // close() was called
  kByPeer,       // the peer said goodbye
  kLost,         // reset, timed out, or ended without a goodbye: the peer is gone or was restarted
  kUnreachable,  // a dial failed
  kRefused,      // we refuse the peer or the peer refuses us
  kProtocol,     // not our protocol, or over a limit
};

struct Closed {
  CloseKind kind = CloseKind::kByUs;
  std::string reason;  // one sentence for people

  // True if the peer's process or the way to it is gone. False if one side ended the connection.
  bool was_reset() const { return kind == CloseKind::kLost || kind == CloseKind::kUnreachable; }
};

class TlsConnection {
 public:
  struct Limits {
    size_t send_queue_bytes = 8 * 1024 * 1024;
    Duration handshake = seconds(5);  // from the dial or the accept to the peer's greeting
    // A peer without a certificate may ask one question, within `anonymous_silence` after the
    // greeting. It then waits at most `anonymous_life` for the answer.
    Duration anonymous_silence = seconds(3);
    Duration anonymous_life = seconds(30);
    Duration farewell = seconds(1);  // time for the answer to reach the peer
  };

  // Called on the loop. The calls may close the connection, but must not destroy it.
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void on_open(TlsConnection& connection) = 0;
    virtual void on_message(TlsConnection& connection, std::string_view payload) = 0;
    // Called once, also from inside close().
    virtual void on_closed(TlsConnection& connection, const Closed& closed) = 0;
  };

  // `listener` must outlive the connection.
  TlsConnection(loop::Loop& loop, TlsSession session, TlsSession::Side side, Limits limits,
                Listener& listener);
  TlsConnection(const TlsConnection&) = delete;
  TlsConnection& operator=(const TlsConnection&) = delete;

  // Call one of these, once. on_closed reports errors.
  void dial(const SocketAddress& address, Channel channel);
  void accept(loop::Handle<uv_tcp_t> accepted);

  // Queues the payload until the connection is open. Errors: kLimit if the queue is full (the
  // payload is dropped) or the payload is larger than a frame; kUnavailable after it is closed.
  Status send(std::string payload);
  // Drops queued messages.
  void close(const Closed& why);
  // Call this when a peer without a certificate has asked: starts the time limit for the answer.
  void await_answer() { deadline_.after(limits_.anonymous_life); }
  // Call this after the answer: closes the connection after `farewell`, if the peer has not.
  void end_soon() { deadline_.after(limits_.farewell); }

  bool is_open() const { return state_ == State::kOpen; }
  bool is_closed() const { return state_ == State::kClosed; }
  size_t queued_bytes() const { return queued_bytes_; }
  const SocketAddress& address() const { return address_; }
  Channel channel() const { return channel_; }
  Instant last_used() const { return last_used_; }
  // Pre: is_open().
  const std::optional<PeerIdentity>& peer() const { return session_.peer(); }

 private:
  enum class State { kNew, kConnecting, kHandshake, kGreeting, kOpen, kClosed };

  void start();
  void on_connected(int status);
  void on_read(ssize_t count, const char* bytes);
  void shake_hands();
  void greet();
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

  loop::Loop& loop_;
  TlsSession session_;
  TlsSession::Side side_;
  Limits limits_;
  Listener& listener_;
  State state_ = State::kNew;
  SocketAddress address_;
  Channel channel_ = Channel::kControl;
  Instant last_used_;
  FrameReader reader_;
  std::deque<std::string> queue_;
  size_t front_sent_ = 0;  // encrypted bytes of queue_.front(), including the header
  size_t queued_bytes_ = 0;
  uint64_t encrypted_bytes_ = 0;
  bool writing_ = false;  // a write is in progress
  loop::Timer deadline_;
  loop::Handle<uv_tcp_t> tcp_;  // last: nothing calls back into a half-destroyed object
};

}  // namespace es::transport
