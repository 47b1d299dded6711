#pragma once
// RelayedSocket: one end of a stream between two nodes. It turns what it reads from a local socket
// into segments, and writes the segments of the other end to it. Each side reads only as far ahead
// of the other's writes as wire::kStreamWindowBytes allows, so a slow reader slows down the writer.
// When both ends have a direct connection, each hands its socket to a job.

#include <memory>
#include <string>

#include "platform/linux/loop/handle.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/transport/direct_connection.h"
#include "services/daemon/streams/stream_endpoint.h"

namespace es::daemon {

class RelayedSocket final : public StreamEndpoint {
 public:
  // `socket` is a connected stream socket.
  RelayedSocket(loop::Loop& loop, os::FileHandle socket);
  ~RelayedSocket() override;

  void start(Link link) override;
  bool receive(const wire::StreamSegment& segment) override;
  // Stops reading. The client still gets the output that has arrived.
  void fail(const Error&) override;
  // Detects that the socket was closed after it had ended its output.
  void tick() override;
  bool has_ended() const override {
    return ends_->local.has_sent_end && ends_->local.has_received_end;
  }
  bool is_done() const override { return has_ended() && ends_->local.unwritten.empty(); }

  // `jobs` outlives this object. Pre: !has_connection().
  void take_connection(transport::DirectConnection connection, loop::Jobs& jobs);
  bool has_connection() const { return ends_->connection.has_value(); }

 private:
  // While the job runs, the loop changes nothing in it.
  struct Ends {
    transport::LocalEnd local;
    std::optional<transport::DirectConnection> connection = {};
  };

  void finish();
  void on_ready(int status, int events);
  bool may_read() const;
  void read_some();
  void write_some();
  void reset();
  void advance_move();
  void update();

  const std::shared_ptr<Ends> ends_;
  Link link_;
  size_t unacknowledged_bytes_ = 0;  // sent, and not acknowledged by the other end
  size_t owed_bytes_ = 0;            // received, and not acknowledged by this end
  size_t written_bytes_ = 0;         // the owed bytes that the socket has taken
  bool has_moved_ = false;
  bool has_peer_moved_ = false;
  int unconnected_ticks_ = 0;  // since the peer has moved
  loop::Jobs* jobs_ = nullptr;
  uint64_t job_ = 0;  // while it runs
  int polled_events_ = 0;
  loop::Handle<uv_poll_t> poll_;  // last, so that it closes before the socket
};

}  // namespace es::daemon
