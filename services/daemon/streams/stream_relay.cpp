#include "services/daemon/streams/stream_relay.h"

#include <algorithm>
#include <utility>

#include "core/identity/node_validation.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/os/socket_pair.h"

namespace es::daemon {

namespace {

const Error kNoAnswer{Errc::kUnavailable, "it does not answer", Reason::kNodeTimeout};

driver::Envelope envelope_of(uint64_t stream, bool is_own, wire::StreamSegment segment,
                             const std::optional<wire::StreamTarget>& target = {}) {
  if (is_own) return {wire::StreamInput{stream, std::move(segment), target}};
  return {wire::StreamOutput{stream, std::move(segment)}};
}

// People wait for each byte of a shell or of a forwarded port, so those stay with the control loop.
bool is_bulk(const wire::StreamTarget& target) {
  if (const auto* task = std::get_if<wire::TaskAccess>(&target))
    return task->purpose == wire::StreamPurpose::kCopy;
  return !std::holds_alternative<wire::LogRequest>(target) &&
         !std::holds_alternative<UpgradeOrder>(target);
}

Result<os::FileHandle> socket_of(Result<StreamRelay::Accepted> accepted) {
  if (!accepted.ok()) return accepted.error();
  if (auto* const socket = std::get_if<os::FileHandle>(&*accepted)) return std::move(*socket);
  ES_TRY(os::SocketPair pair, os::socket_pair());
  std::get<StreamRelay::Serve> (*accepted)(std::move(pair.near));
  return std::move(pair.far);
}

}  // namespace

// Numbers start at the current time, so that they differ from those before a restart.
StreamRelay::StreamRelay(Ports ports)
    : ports_(std::move(ports)),
      last_number_(static_cast<uint64_t>(ports_.loop.now().ns)),
      timer_(ports_.loop, [this] { on_timer(); }),
      reap_timer_(ports_.loop, [this] { reap_streams(); }) {}

StreamRelay::~StreamRelay() {
  for (auto& [key, stream] : streams_)
    end(key, stream, {Errc::kPrecondition, "this node has left the cluster"});
}

std::optional<Error> StreamRelay::limit_error(bool is_log) const {
  const auto count = static_cast<size_t>(std::ranges::count_if(streams_, [&](const auto& one) {
    return one.second.is_log == is_log && !(is_log && one.first.is_own);
  }));
  if (count < (is_log ? kMaxLogStreams : kMaxTaskStreams)) return std::nullopt;
  return over_limit(is_log ? "the node is already sending too many logs"
                           : "too many streams to tasks are open; end one");
}

void StreamRelay::open(NodeId node, const wire::StreamTarget& target, OnAnswer on_answer) {
  if (const auto error = limit_error(false)) return static_cast<void>(on_answer(*error));
  if (node == ports_.self && is_bulk(target)) return open_here(target, std::move(on_answer));
  if (ports_.is_down(node)) return static_cast<void>(on_answer(unavailable("it is down")));
  const Key key{node, ++last_number_, true};
  const auto wrap = [this, key,
                     on_answer = std::move(on_answer)](const Status& status) -> Endpoint {
    os::FileHandle socket = on_answer(status);
    return socket ? relay_socket(key, std::move(socket)) : nullptr;
  };
  begin(key, target, true, wrap);
}

void StreamRelay::open_here(const wire::StreamTarget& target, OnAnswer on_answer) {
  ports_.connect(
      ports_.self, target, [on_answer = std::move(on_answer)](Result<Accepted> accepted) {
        const Serve* const serve = accepted.ok() ? std::get_if<Serve>(&*accepted) : nullptr;
        if (serve == nullptr)
          on_answer(conflict(accepted.ok() ? "it is this node" : accepted.error().message));
        else if (os::FileHandle socket = on_answer({}))
          (*serve)(std::move(socket));
      });
}

void StreamRelay::open_endpoint(NodeId node, const wire::StreamTarget& target, bool is_urgent,
                                std::function<Endpoint(const Status&)> on_answer) {
  if (ports_.is_down(node)) return static_cast<void>(on_answer(unavailable("it is down")));
  begin({node, ++last_number_, true}, target, is_urgent, std::move(on_answer));
}

void StreamRelay::begin(const Key& key, const wire::StreamTarget& target, bool is_urgent,
                        std::function<Endpoint(const Status&)> on_answer) {
  const Instant now = ports_.loop.now();
  const bool is_log = std::holds_alternative<wire::LogRequest>(target);
  send(key, streams_[key] = Stream{now, now, is_log, is_urgent, std::move(on_answer)}, {}, target);
  reap_timer_.after({});
}

StreamRelay::Endpoint StreamRelay::relay_socket(const Key& key, os::FileHandle socket) {
  auto endpoint = std::make_shared<RelayedSocket>(ports_.loop, std::move(socket));
  streams_.at(key).socket = endpoint.get();
  return endpoint;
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
  const auto* log = ports_.send_log ? std::get_if<wire::LogRequest>(&target) : nullptr;
  if (const auto error = limit_error(log != nullptr)) return refuse(key, error->message);
  const Instant now = ports_.loop.now();
  Stream& stream = streams_[key] =
      Stream{.received_at = now, .sent_at = now, .is_log = log != nullptr, .received_segments = 1};
  if (ports_.dial && is_bulk(target)) stream.ticket = crypto::OsRandom().next();
  reap_timer_.after({});
  if (log != nullptr) return answer(key, ports_.send_log(*log));
  ports_.connect(key.peer, target,
                 [this, key, alive = std::weak_ptr(alive_)](Result<Accepted> accepted) {
                   if (alive.expired() || !streams_.contains(key) || streams_.at(key).is_over)
                     return;
                   Result<os::FileHandle> socket = socket_of(std::move(accepted));
                   if (!socket.ok()) return answer(key, socket.error());
                   answer(key, relay_socket(key, std::move(*socket)));
                 });
}

// Pre: the stream is not over.
void StreamRelay::answer(const Key& key, Result<Endpoint> endpoint) {
  Stream& stream = streams_.at(key);
  if (!endpoint.ok()) return reset(key, stream, endpoint.error());
  attach(key, stream, std::move(*endpoint));
  send(key, stream, {.ticket = stream.ticket});
}

size_t StreamRelay::direct_count() const {
  return static_cast<size_t>(std::ranges::count_if(streams_, [](const auto& one) {
    return one.second.socket != nullptr && one.second.socket->has_connection();
  }));
}

// If the dial fails, the stream stays where it is.
void StreamRelay::count_bytes(const Key& key, Stream& stream, size_t size_bytes) {
  stream.relayed_bytes += size_bytes;
  if (!key.is_own || stream.ticket == 0 || stream.has_dialed ||
      stream.relayed_bytes < kDirectAfterBytes || direct_count() >= kMaxDirectConnections)
    return;
  stream.has_dialed = true;
  ports_.dial(key.peer, stream.ticket);
}

// The stream was authorized when it was opened, and its end closes the connection.
void StreamRelay::take_connection(transport::DirectConnection& connection) {
  const auto found = std::ranges::find_if(streams_, [&](const auto& one) {
    const auto& [key, stream] = one;
    return key.peer == connection.peer && key.is_own == connection.is_dialed &&
           stream.ticket == connection.ticket && stream.socket != nullptr && !stream.is_over;
  });
  if (found == streams_.end() || !connection.socket) return;
  found->second.ticket = 0;
  // The side that has dialed must follow, because the other one may have moved.
  if (connection.is_dialed || direct_count() < kMaxDirectConnections)
    found->second.socket->take_connection(std::move(connection), pumps_);
}

void StreamRelay::attach(const Key& key, Stream& stream, Endpoint endpoint) {
  stream.endpoint = std::move(endpoint);
  stream.endpoint->start(
      {[this, key, &stream](wire::StreamSegment segment) { send(key, stream, std::move(segment)); },
       [this] { reap_timer_.after({}); }});
}

void StreamRelay::on_segment(const Key& key, const wire::StreamSegment& segment) {
  const auto found = streams_.find(key);
  if (found == streams_.end()) {
    if (!segment.is_reset) refuse(key, {});
    return;
  }
  Stream& stream = found->second;
  // After a regular end, the other side has forgotten the stream, and resets what was in flight.
  if (stream.is_over || (stream.endpoint && stream.endpoint->has_ended())) return;
  stream.received_at = heard_at_[key.peer] = ports_.loop.now();
  if (segment.is_reset) {
    std::string reason = segment.error.empty() ? "it has closed the stream" : segment.error;
    identity::sanitize_text(reason);
    return end(key, stream,
               {Errc::kConflict, std::move(reason),
                segment.is_exported ? Reason::kMirrorIsSound : Reason::kNone});
  }
  if (segment.sequence != stream.received_segments++)
    return reset(key, stream, unavailable("a part of the stream was lost"));
  if (stream.on_answer) {
    if (ports_.dial) stream.ticket = segment.ticket;
    if (Endpoint endpoint = std::exchange(stream.on_answer, nullptr)({}))
      attach(key, stream, std::move(endpoint));
  }
  if (!stream.endpoint || !stream.endpoint->receive(segment))
    return reset(key, stream, unavailable("the stream was given up"));
  count_bytes(key, stream, segment.data.size());
}

void StreamRelay::send(const Key& key, Stream& stream, wire::StreamSegment segment,
                       const std::optional<wire::StreamTarget>& target) {
  if (stream.is_over) return;
  segment.sequence = stream.sent_segments++;
  stream.sent_at = ports_.loop.now();
  count_bytes(key, stream, segment.data.size());
  stream.unsent.push_back(envelope_of(key.number, key.is_own, std::move(segment), target));
  flush(key, stream);
}

// If the queue of the link is full, the timer tries again.
void StreamRelay::flush(const Key& key, Stream& stream) {
  while (!stream.unsent.empty()) {
    const Status sent = deliver(key.peer, stream.unsent.front());
    if (!sent.ok() && sent.error().code == Errc::kLimit) return;
    if (!sent.ok()) return end(key, stream, kNoAnswer);
    stream.unsent.erase(stream.unsent.begin());
  }
}

// Resets a stream that this node does not have.
void StreamRelay::refuse(const Key& key, std::string error) {
  const auto reset =
      envelope_of(key.number, key.is_own, {.is_reset = true, .error = std::move(error)});
  static_cast<void>(deliver(key.peer, reset).ok());
}

Status StreamRelay::deliver(NodeId peer, const driver::Envelope& envelope) {
  if (peer != ports_.self) return ports_.send(peer, envelope);
  loopback_.push_back(envelope);
  reap_timer_.after({});
  return {};
}

void StreamRelay::reset(const Key& key, Stream& stream, const Error& error) {
  send(key, stream,
       {.is_reset = true,
        .error = error.message,
        .is_exported = error.reason == Reason::kMirrorIsSound});
  end(key, stream, error);
}

// A client still gets the output that has arrived. A task gets no more input: it may never read it.
void StreamRelay::end(const Key& key, Stream& stream, const Error& error) {
  if (std::exchange(stream.is_over, true)) return;
  stream.unsent.clear();
  reap_timer_.after({});
  if (stream.on_answer) std::exchange(stream.on_answer, nullptr)(error);
  if (stream.endpoint && key.is_own) stream.endpoint->fail(error);
}

bool StreamRelay::is_timed_out(const Key& key, const Stream& stream) const {
  const Instant now = ports_.loop.now();
  if (now - stream.received_at >= ports_.keepalive_interval * 3) return true;
  if (!stream.on_answer || !stream.is_urgent) return false;
  // On a slow link, the answer may be queued behind the segments of the node's other streams.
  const auto heard = heard_at_.find(key.peer);
  const Instant since =
      heard == heard_at_.end() ? stream.received_at : std::max(heard->second, stream.received_at);
  // The timeout is early by one period of the timer, so that the caller never waits longer.
  return now - since >= ports_.answer_timeout * 7 / 8;
}

void StreamRelay::on_timer() {
  for (auto& [key, stream] : streams_) {
    flush(key, stream);
    if (stream.endpoint && !stream.is_over) stream.endpoint->tick();
    if (stream.is_over || stream.has_ended()) continue;
    // A node that shuts down counts as down while it still sends the last pass to its mirrors.
    if (is_timed_out(key, stream) || (key.is_own && ports_.is_down(key.peer)))
      reset(key, stream, kNoAnswer);
    else if (stream.endpoint && stream.unsent.empty() &&
             ports_.loop.now() - stream.sent_at >= ports_.keepalive_interval)
      send(key, stream, {});
  }
  reap_streams();
}

void StreamRelay::reap_streams() {
  for (const driver::Envelope& envelope : std::exchange(loopback_, {})) {
    if (const auto* input = std::get_if<wire::StreamInput>(&envelope.content))
      receive(ports_.self, *input);
    else
      receive(ports_.self, std::get<wire::StreamOutput>(envelope.content));
  }
  std::erase_if(streams_, [](const auto& one) {
    const auto& [key, stream] = one;
    if (stream.is_over && !(key.is_own && stream.endpoint)) return true;
    return stream.has_ended() && stream.endpoint->is_done();
  });
  if (streams_.empty()) heard_at_.clear();
  if (!streams_.empty() && !timer_.armed()) timer_.after(ports_.answer_timeout / 8);
}

}  // namespace es::daemon
