#include "services/daemon/streams/relayed_socket.h"

#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <utility>

namespace es::daemon {

namespace {

// Less is not acknowledged, which saves a message for each keystroke. Must stay below the point at
// which the other end stops reading.
constexpr size_t kMinAcknowledgedBytes = wire::kStreamWindowBytes / 4;
// The peer has the connection, so this side gets it within a round trip, or its dial has timed out.
constexpr int kMaxUnconnectedTicks = 40;

}  // namespace

RelayedSocket::RelayedSocket(loop::Loop& loop, os::FileHandle socket)
    : ends_(std::make_shared<Ends>(transport::LocalEnd{std::move(socket)})),
      poll_(loop.native(), this, [this](uv_loop_t* on, uv_poll_t* poll) {
        return uv_poll_init(on, poll, ends_->local.socket.get());
      }) {}

RelayedSocket::~RelayedSocket() {
  if (job_ == 0) return;
  jobs_->cancel(job_);
  shutdown(ends_->connection->socket.get(), SHUT_RDWR);
  shutdown(ends_->local.socket.get(), SHUT_RDWR);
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
  if (owed_bytes_ > wire::kStreamWindowBytes ||
      (has_input && (ends_->local.has_received_end || has_peer_moved_)))
    return false;
  if (job_ != 0) return true;
  has_peer_moved_ = has_peer_moved_ || segment.has_moved;
  if (has_input) {
    ends_->local.unwritten += segment.data;
    ends_->local.has_received_end = segment.is_end;
    write_some();
  }
  advance_move();
  update();
  return true;
}

void RelayedSocket::fail(const Error&) {
  if (job_ == 0) return finish();
  shutdown(ends_->connection->socket.get(), SHUT_RDWR);
}

void RelayedSocket::finish() {
  ends_->local.has_sent_end = ends_->local.has_received_end = true;
  update();
}

void RelayedSocket::tick() {
  if (job_ != 0 || has_ended()) return;
  if (has_peer_moved_ && ++unconnected_ticks_ > kMaxUnconnectedTicks) return reset();
  // After a move, the job first delivers what the other end has not read yet.
  if (!ends_->local.has_sent_end || has_moved_) return;
  pollfd socket{ends_->local.socket.get(), 0, 0};
  if (poll(&socket, 1, 0) > 0) reset();
}

// libuv stops polling at an error, which the next read or write finds.
void RelayedSocket::on_ready(int status, int events) {
  if (status < 0) events = std::exchange(polled_events_, 0);
  if ((events & UV_WRITABLE) != 0) write_some();
  if ((events & UV_READABLE) != 0) read_some();
  update();
}

bool RelayedSocket::may_read() const {
  return !ends_->local.has_sent_end && !has_moved_ &&
         unacknowledged_bytes_ + wire::kMaxStreamSegmentBytes <= wire::kStreamWindowBytes;
}

void RelayedSocket::read_some() {
  while (may_read()) {
    char buffer[wire::kMaxStreamSegmentBytes];
    const ssize_t size = recv(ends_->local.socket.get(), buffer, sizeof buffer, MSG_DONTWAIT);
    if (size < 0) return errno == EAGAIN || errno == EINTR ? void() : reset();
    unacknowledged_bytes_ += static_cast<size_t>(size);
    ends_->local.has_sent_end = size == 0;
    link_.send({.data = std::string(buffer, static_cast<size_t>(size)), .is_end = size == 0});
    if (size == 0) tick();
  }
}

// A write fails if the socket was closed. Reading then finds its end, after its last output.
void RelayedSocket::write_some() {
  transport::LocalEnd& local = ends_->local;
  const ssize_t size = local.unwritten.empty()
                           ? 0
                           : send(local.socket.get(), local.unwritten.data(),
                                  local.unwritten.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  if (size < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (size > 0) written_bytes_ += static_cast<size_t>(size);
  local.unwritten.erase(0, size < 0 ? local.unwritten.size() : static_cast<size_t>(size));
  if (local.unwritten.empty()) {
    local.unwritten.shrink_to_fit();
    if (local.has_received_end) shutdown(local.socket.get(), SHUT_WR);
  }
  if (written_bytes_ >= kMinAcknowledgedBytes && !local.has_received_end) {
    owed_bytes_ -= written_bytes_;
    link_.send({.acknowledged_bytes = std::exchange(written_bytes_, 0)});
  }
}

void RelayedSocket::reset() {
  link_.send({.is_reset = true});
  finish();
}

void RelayedSocket::take_connection(transport::DirectConnection connection, loop::Jobs& jobs) {
  ends_->connection.emplace(std::move(connection));
  jobs_ = &jobs;
  advance_move();
  update();
}

// The side that was dialed moves first, because it may have dropped the connection. No byte is sent
// on it before both have said so, and their earlier data is ahead of these words.
void RelayedSocket::advance_move() {
  if (!has_connection() || has_ended() || (ends_->connection->is_dialed && !has_peer_moved_))
    return;
  if (!std::exchange(has_moved_, true)) link_.send({.has_moved = true});
  if (!has_peer_moved_ || has_ended()) return;
  poll_.reset();
  job_ = jobs_->start(
      [ends = ends_](const loop::Job&) {
        transport::pump(ends->local, *ends->connection);
        return Status();
      },
      [this](const Status& ran) {
        job_ = 0;
        ends_->local.unwritten.clear();
        ran.ok() ? finish() : reset();
      });
}

void RelayedSocket::update() {
  const int events =
      (may_read() ? UV_READABLE : 0) | (ends_->local.unwritten.empty() ? 0 : UV_WRITABLE);
  if (poll_.open() && std::exchange(polled_events_, events) != events) {
    uv_poll_start(poll_.get(), events, [](uv_poll_t* poll, int status, int ready) noexcept {
      loop::call_owner(poll, &RelayedSocket::on_ready, status, ready);
    });
  }
  if (is_done()) link_.on_done();
}

}  // namespace es::daemon
