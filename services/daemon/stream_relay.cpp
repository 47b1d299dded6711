#include "services/daemon/stream_relay.h"

#include <utility>

#include "core/identity/node_validation.h"

namespace es::daemon {

namespace {

const Error kNoAnswer{Errc::kUnavailable, "it does not answer", Reason::kNodeTimeout};
const Error kTooManyStreams{Errc::kLimit, "too many streams to tasks are open; end one"};

}  // namespace

// Numbers start at the current time, so that they differ from those before a restart.
StreamRelay::StreamRelay(Ports ports)
    : ports_(std::move(ports)),
      last_number_(static_cast<uint64_t>(ports_.loop.now().ns)),
      timer_(ports_.loop, [this] { on_timer(); }),
      tidy_timer_(ports_.loop, [this] { tidy(); }) {}

StreamRelay::~StreamRelay() {
  for (auto& [key, stream] : streams_) {
    if (stream.on_answer) stream.on_answer(unavailable("this node has left the cluster"));
  }
}

void StreamRelay::open(NodeId node, const wire::StreamTarget& target, OnAnswer on_answer) {
  if (streams_.size() >= kMaxTaskStreams || ports_.is_down(node)) {
    on_answer(ports_.is_down(node) ? unavailable("it is down") : kTooManyStreams);
    return;
  }
  const Key key{node, ++last_number_, true};
  const Instant now = ports_.loop.now();
  send(key, streams_[key] = Stream{now, now, std::move(on_answer)}, {}, target);
  tidy_timer_.after({});
}

void StreamRelay::receive(NodeId from, const wire::StreamInput& input) {
  const Key key{from, input.stream, false};
  if (input.open && !streams_.contains(key)) return accept(key, *input.open);
  on_segment(key, input.segment);
}

void StreamRelay::receive(NodeId from, const wire::StreamOutput& output) {
  on_segment({from, output.stream, true}, output.segment);
}

void StreamRelay::peer_lost(NodeId node) {
  for (auto& [key, stream] : streams_) {
    if (key.peer == node) end(key, stream, kNoAnswer);
  }
}

void StreamRelay::accept(const Key& key, const wire::StreamTarget& target) {
  if (streams_.size() >= kMaxTaskStreams) {
    static_cast<void>(deliver(key, {.is_reset = true, .error = kTooManyStreams.message}).ok());
    return;
  }
  const Instant now = ports_.loop.now();
  streams_[key] = Stream{.received_at = now, .sent_at = now, .received_segments = 1};
  tidy_timer_.after({});
  ports_.connect(key.peer, target,
                 [this, key, alive = std::weak_ptr(alive_)](Result<os::FileHandle> socket) {
                   if (alive.expired()) return;
                   const auto found = streams_.find(key);
                   if (found == streams_.end() || found->second.is_over) return;
                   if (!socket.ok()) return reset(key, found->second, socket.error());
                   attach(key, found->second, std::move(*socket));
                   send(key, found->second, {});
                 });
}

void StreamRelay::attach(const Key& key, Stream& stream, os::FileHandle socket) {
  stream.socket = std::make_unique<RelayedSocket>(
      ports_.loop, std::move(socket),
      [this, key, &stream](wire::StreamSegment segment) { send(key, stream, std::move(segment)); },
      [this] { tidy_timer_.after({}); });
}

void StreamRelay::on_segment(const Key& key, const wire::StreamSegment& segment) {
  const auto found = streams_.find(key);
  if (found == streams_.end()) {
    if (!segment.is_reset) static_cast<void>(deliver(key, {.is_reset = true}).ok());
    return;
  }
  Stream& stream = found->second;
  // After a regular end, the other side has forgotten the stream, and resets what was in flight.
  if (stream.is_over || (stream.socket && stream.socket->has_ended())) return;
  stream.received_at = ports_.loop.now();
  if (segment.is_reset) {
    std::string reason = segment.error.empty() ? "it has closed the stream" : segment.error;
    identity::sanitize_text(reason);
    return end(key, stream, {Errc::kConflict, std::move(reason)});
  }
  if (segment.sequence != stream.received_segments++)
    return reset(key, stream, unavailable("a part of the stream was lost"));
  if (stream.on_answer) {
    os::FileHandle socket = std::exchange(stream.on_answer, nullptr)({});
    if (socket) attach(key, stream, std::move(socket));
  }
  if (!stream.socket || !stream.socket->receive(segment))
    reset(key, stream, unavailable("the stream was given up"));
}

void StreamRelay::send(const Key& key, Stream& stream, wire::StreamSegment segment,
                       const std::optional<wire::StreamTarget>& target) {
  if (stream.is_over) return;
  segment.sequence = stream.sent_segments++;
  stream.sent_at = ports_.loop.now();
  if (!deliver(key, std::move(segment), target).ok()) end(key, stream, kNoAnswer);
}

Status StreamRelay::deliver(const Key& key, wire::StreamSegment segment,
                            const std::optional<wire::StreamTarget>& target) {
  driver::Envelope envelope;
  if (key.is_own)
    envelope.content = wire::StreamInput{key.number, std::move(segment), target};
  else
    envelope.content = wire::StreamOutput{key.number, std::move(segment)};
  if (key.peer != ports_.self) return ports_.send(key.peer, envelope);
  loopback_.push_back(std::move(envelope));
  tidy_timer_.after({});
  return {};
}

void StreamRelay::reset(const Key& key, Stream& stream, const Error& error) {
  send(key, stream, {.is_reset = true, .error = error.message});
  end(key, stream, error);
}

// A client still gets the output that has arrived. A task gets no more input: it may never read it.
void StreamRelay::end(const Key& key, Stream& stream, const Error& error) {
  if (std::exchange(stream.is_over, true)) return;
  tidy_timer_.after({});
  if (stream.on_answer) std::exchange(stream.on_answer, nullptr)(error);
  if (stream.socket && key.is_own) stream.socket->finish();
}

void StreamRelay::on_timer() {
  const Instant now = ports_.loop.now();
  for (auto& [key, stream] : streams_) {
    if (stream.socket && !stream.is_over) stream.socket->check_hang_up();
    if (stream.is_over || (stream.socket && stream.socket->has_ended())) continue;
    // Early by one period of this timer, so that the answer is never late.
    const Duration timeout =
        stream.on_answer ? ports_.answer_timeout * 7 / 8 : ports_.keepalive_interval * 3;
    if (now - stream.received_at >= timeout || ports_.is_down(key.peer))
      reset(key, stream, kNoAnswer);
    else if (stream.socket && now - stream.sent_at >= ports_.keepalive_interval)
      send(key, stream, {});
  }
  tidy();
}

void StreamRelay::tidy() {
  for (const driver::Envelope& envelope : std::exchange(loopback_, {})) {
    if (const auto* input = std::get_if<wire::StreamInput>(&envelope.content))
      receive(ports_.self, *input);
    else
      receive(ports_.self, std::get<wire::StreamOutput>(envelope.content));
  }
  std::erase_if(streams_, [](const auto& one) {
    const auto& [key, stream] = one;
    if (stream.is_over && !(key.is_own && stream.socket)) return true;
    return stream.socket && stream.socket->is_done();
  });
  if (!streams_.empty() && !timer_.armed()) timer_.after(ports_.answer_timeout / 8);
}

}  // namespace es::daemon
