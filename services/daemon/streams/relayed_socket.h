#pragma once
// RelayedSocket: one end of a stream between two nodes. It turns what it reads from a local socket
// into segments, and writes the segments of the other end to it. Each side reads only as far ahead
// of the other's writes as wire::kStreamWindowBytes allows, so a slow reader slows down the writer.

#include <string>

#include "platform/linux/loop/handle.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/os/file_handle.h"
#include "services/daemon/streams/stream_endpoint.h"

namespace es::daemon {

class RelayedSocket final : public StreamEndpoint {
 public:
  // `socket` is a connected stream socket.
  RelayedSocket(loop::Loop& loop, os::FileHandle socket);

  void start(Link link) override;
  bool receive(const wire::StreamSegment& segment) override;
  // Stops reading. The client still gets the output that has arrived.
  void fail(const Error&) override { finish(); }
  // Detects that the socket was closed after it had ended its output.
  void tick() override;
  bool has_ended() const override { return has_sent_end_ && has_received_end_; }
  bool is_done() const override { return has_ended() && writing_bytes_ == 0; }

 private:
  void finish();
  void on_read(ssize_t size, const char* bytes);
  void write_next();
  void on_written(int status);
  void reset();
  void update();

  Link link_;
  size_t unacknowledged_bytes_ = 0;  // sent, and not acknowledged by the other end
  size_t owed_bytes_ = 0;            // received, and not acknowledged by this end
  size_t written_bytes_ = 0;         // the owed bytes that the socket has taken
  size_t writing_bytes_ = 0;         // the owed bytes in the write that is in progress
  std::string unwritten_;            // the owed bytes that wait for the end of that write
  bool must_shut_down_ = false;      // after `unwritten_`
  bool is_reading_ = false;
  bool has_sent_end_ = false;
  bool has_received_end_ = false;
  loop::Handle<uv_pipe_t> pipe_;
};

}  // namespace es::daemon
