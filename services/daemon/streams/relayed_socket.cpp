#include "services/daemon/streams/relayed_socket.h"

#include <poll.h>

#include <utility>

#include "platform/linux/loop/stream.h"

namespace es::daemon {

namespace {

// One read returns at most this much, so reading stops when less of the window is left.
constexpr size_t kMaxSocketReadBytes = 64 << 10;
// Less is not acknowledged, which saves a message for each keystroke. Must stay below the point at
// which the other end stops reading.
constexpr size_t kMinAcknowledgedBytes = wire::kStreamWindowBytes / 4;

}  // namespace

RelayedSocket::RelayedSocket(loop::Loop& loop, os::FileHandle socket)
    : pipe_(loop.native(), this, loop::init_pipe) {
  ES_ASSERT(uv_pipe_open(pipe_.get(), socket.release()) == 0);
}

void RelayedSocket::start(Link link) {
  link_ = std::move(link);
  update();
}

bool RelayedSocket::receive(const wire::StreamSegment& segment) {
  if (segment.acknowledged_bytes > unacknowledged_bytes_) return false;
  unacknowledged_bytes_ -= static_cast<size_t>(segment.acknowledged_bytes);
  owed_bytes_ += segment.data.size();
  const bool has_input = !segment.data.empty() || segment.is_end;
  if (owed_bytes_ > wire::kStreamWindowBytes || (has_input && has_received_end_)) return false;
  unwritten_ += segment.data;
  if (segment.is_end) has_received_end_ = must_shut_down_ = true;
  write_next();
  update();
  return true;
}

void RelayedSocket::finish() {
  has_sent_end_ = has_received_end_ = true;
  update();
}

void RelayedSocket::tick() {
  if (!has_sent_end_ || has_received_end_) return;
  pollfd socket{-1, 0, 0};
  uv_fileno(pipe_.handle(), &socket.fd);
  if (poll(&socket, 1, 0) > 0) reset();
}

void RelayedSocket::on_read(ssize_t size, const char* bytes) {
  if (size == UV_EOF) {
    has_sent_end_ = true;
    link_.send({.is_end = true});
    tick();
  } else if (size < 0) {
    reset();
  }
  std::string_view data(bytes, size > 0 ? static_cast<size_t>(size) : 0);
  unacknowledged_bytes_ += data.size();
  while (!data.empty()) {
    const std::string_view part = data.substr(0, wire::kMaxStreamSegmentBytes);
    data.remove_prefix(part.size());
    link_.send({.data = std::string(part)});
  }
  update();
}

// One write at a time: each costs about 250 bytes of memory, and a window may be filled bytewise.
void RelayedSocket::write_next() {
  if (writing_bytes_ > 0) return;
  const size_t size = unwritten_.size();
  // A write fails if the socket was closed. Reading then finds its end, after its last output.
  if (size > 0 &&
      loop::write<&RelayedSocket::on_written>(pipe_, std::exchange(unwritten_, {})) == 0)
    writing_bytes_ = size;
  if (std::exchange(must_shut_down_, false)) loop::shutdown_write(pipe_);
}

void RelayedSocket::on_written(int status) {
  if (status == 0) written_bytes_ += writing_bytes_;
  writing_bytes_ = 0;
  write_next();
  if (written_bytes_ >= kMinAcknowledgedBytes && !has_received_end_) {
    owed_bytes_ -= written_bytes_;
    link_.send({.acknowledged_bytes = std::exchange(written_bytes_, 0)});
  }
  update();
}

void RelayedSocket::reset() {
  link_.send({.is_reset = true});
  finish();
}

void RelayedSocket::update() {
  const bool may_read =
      !has_sent_end_ && unacknowledged_bytes_ + kMaxSocketReadBytes <= wire::kStreamWindowBytes;
  if (std::exchange(is_reading_, may_read) != may_read) {
    if (may_read)
      loop::start_reading<&RelayedSocket::on_read>(pipe_);
    else
      uv_read_stop(pipe_.stream());
  }
  if (is_done()) link_.on_done();
}

}  // namespace es::daemon
