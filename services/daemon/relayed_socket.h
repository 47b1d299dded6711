#pragma once
// RelayedSocket: one end of a stream between two nodes. It turns what it reads from a local socket
// into segments, and writes the segments of the other end to it. Each side reads only as far ahead
// of the other's writes as wire::kStreamWindowBytes allows, so a slow reader slows down the writer.

#include <functional>
#include <string>

#include "core/wire/task_stream.h"
#include "platform/linux/loop/handle.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/os/file_handle.h"

namespace es::daemon {

class RelayedSocket {
 public:
  // `socket` is a connected stream socket. Neither function may destroy this object. `on_done` is
  // called once, when is_done() becomes true.
  RelayedSocket(loop::Loop& loop, os::FileHandle socket,
                std::function<void(wire::StreamSegment)> send, std::function<void()> on_done);

  // Returns false if the other end has broken the protocol.
  bool receive(const wire::StreamSegment& segment);
  // Stops reading. The socket is done when all that was received is written.
  void finish();
  // Detects that a socket was closed after it had ended its output. Call it periodically.
  void check_hang_up();

  // Nothing more will be sent or received, but a write may be in progress.
  bool has_ended() const { return has_sent_end_ && has_received_end_; }
  bool is_done() const { return has_ended() && writing_bytes_ == 0; }

 private:
  void on_read(ssize_t size, const char* bytes);
  void write_next();
  void on_written(int status);
  void reset();
  void update();

  const std::function<void(wire::StreamSegment)> send_;
  std::function<void()> on_done_;
  size_t unacknowledged_bytes_ = 0;  // sent
  size_t owed_bytes_ = 0;            // received, and not acknowledged
  size_t written_bytes_ = 0;         // those of them that the socket has taken
  size_t writing_bytes_ = 0;         // those in the write that is in progress
  std::string unwritten_;            // those that wait for its end
  bool must_shut_down_ = false;      // after them
  bool is_reading_ = false;
  bool has_sent_end_ = false;
  bool has_received_end_ = false;
  loop::Handle<uv_pipe_t> pipe_;
};

}  // namespace es::daemon
