#include "services/daemon/log_relay.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace es::daemon {

namespace {

// Must not be below the length at which the shim splits lines (docs/formats/shim.md).
constexpr size_t kMaxRecordBytes = 4096;

bool is_valid(const wire::LogBatch& batch) {
  return std::all_of(batch.records.begin(), batch.records.end(), [](const wire::LogRecord& record) {
    return record.text.size() <= kMaxRecordBytes;
  });
}

}  // namespace

// Stream numbers start at the current time, so that a reader from an earlier membership cannot
// close a new stream.
LogRelay::LogRelay(Ports ports)
    : ports_(std::move(ports)),
      last_stream_(static_cast<uint64_t>(ports_.loop.now().ns)),
      timer_(ports_.loop, [this] { feed_all(); }),
      keepalive_timer_(ports_.loop, [this] { on_keepalive_timer(); }) {}

LogRelay::~LogRelay() {
  for (const auto& [stream, sink] : std::exchange(sinks_, {}))
    sink.on_batch({{}, true, "this node left the cluster"});
}

uint64_t LogRelay::open(NodeId node, const wire::LogRequest& request, OnBatch on_batch) {
  const uint64_t stream = ++last_stream_;
  if (!request.saved_only) on_batch = with_saved_log(request, std::move(on_batch));
  sinks_.emplace(stream, Sink{node, std::move(on_batch)});
  if (!request.follow && !request.saved_only && node != ports_.self) {
    sinks_.at(stream).answer_deadline = ports_.loop.now() + ports_.answer_timeout;
    if (!answer_timer_.armed()) answer_timer_.after(ports_.answer_timeout);
  }
  arm_keepalive_timer();
  if (lost_nodes_.contains(node) || ports_.is_down(node))
    fail_sinks([&](const Sink& sink) { return sink.from == node; });
  else
    deliver(node, driver::Envelope{wire::LogSubscribe{stream, request}});
  return stream;
}

LogRelay::OnBatch LogRelay::with_saved_log(const wire::LogRequest& request,
                                           OnBatch on_batch) const {
  return [this, request, on_batch = std::move(on_batch),
          has_records = std::make_shared<bool>(false)](wire::LogBatch batch) {
    *has_records = *has_records || !batch.records.empty();
    if (!*has_records && batch.end && !batch.error.empty()) {
      if (auto saved = ports_.saved(request.task))
        batch.records = select_records(std::move(saved->records), request);
    }
    on_batch(std::move(batch));
  };
}

void LogRelay::pause(uint64_t stream, bool paused) {
  const auto found = sinks_.find(stream);
  if (found == sinks_.end()) return;
  found->second.paused = paused;
  if (paused || !std::exchange(found->second.owes_credit, false)) return;
  deliver(found->second.from, driver::Envelope{wire::LogCredit{stream}});
}

void LogRelay::close(uint64_t stream) {
  if (auto closed = sinks_.extract(stream))
    deliver(closed.mapped().from, driver::Envelope{wire::LogStop{stream}});
}

// Handles messages to this node directly, without a socket.
Status LogRelay::try_deliver(NodeId to, driver::Envelope envelope) {
  if (to == ports_.self) {
    std::visit(
        [this](const auto& content) {
          if constexpr (requires { receive(to, content); }) {
            receive(ports_.self, content);
          }
        },
        envelope.content);
    return {};
  }
  return ports_.send(to, envelope);
}

void LogRelay::deliver(NodeId to, driver::Envelope envelope) {
  if (!try_deliver(to, std::move(envelope)).ok()) peer_lost(to);
}

void LogRelay::receive(NodeId from, const wire::LogSubscribe& ask) {
  if (sources_.size() >= kMaxLogStreams) {
    deliver(from, driver::Envelope{wire::LogChunk{
                      ask.stream, {{}, true, "the node is already sending too many logs"}}});
    return;
  }
  const TaskId task = ask.request.task;
  auto source = LogSource::open(ask.request, ports_.directory(task), ports_.saved(task));
  if (!source.ok()) {
    deliver(from, driver::Envelope{wire::LogChunk{ask.stream, {{}, true, source.error().message}}});
    return;
  }
  sources_.insert_or_assign({from, ask.stream}, Source{std::move(*source)});
  arm_keepalive_timer();
  // Answers at once, because the first batch may take long to find, or to send.
  if (!ask.request.follow && from != ports_.self)
    static_cast<void>(try_deliver(from, driver::Envelope{wire::LogChunk{ask.stream, {}}}).ok());
  timer_.after(milliseconds(0));
}

void LogRelay::receive(NodeId from, const wire::LogCredit& credit) {
  const auto found = sources_.find({from, credit.stream});
  if (found == sources_.end()) return;
  found->second.credit = true;
  timer_.after(milliseconds(0));
}

void LogRelay::receive(NodeId from, const wire::LogStop& stop) {
  sources_.erase({from, stop.stream});
}

void LogRelay::receive(NodeId from, const wire::LogChunk& chunk) {
  const auto found = sinks_.find(chunk.stream);
  if (found == sinks_.end() || found->second.from != from) {
    // The reader gave up the stream while the node was silent, or its LogStop was lost. Without
    // another LogStop, the node would keep the stream forever.
    const bool is_active = from != ports_.self && !chunk.batch.end;
    if (is_active)
      static_cast<void>(try_deliver(from, driver::Envelope{wire::LogStop{chunk.stream}}).ok());
    return;
  }
  found->second.missed_keepalives = 0;
  // The answers to other requests may be queued behind this one.
  for (auto& [stream, sink] : sinks_) {
    if (sink.from == from) sink.answer_deadline = kNever;
  }
  if (chunk.batch.records.empty() && !chunk.batch.end) {
    if (chunk.batch.is_caught_up) OnBatch(found->second.on_batch)(chunk.batch);
    return;
  }
  // Do not trust data from other nodes. A batch that was not requested, or that no task can have
  // written, ends this stream, but no other.
  if (!is_valid(chunk.batch) || (found->second.owes_credit && !chunk.batch.end)) {
    const OnBatch on_batch = found->second.on_batch;
    sinks_.erase(found);
    deliver(from, driver::Envelope{wire::LogStop{chunk.stream}});
    return on_batch({{}, true, "the task's node sent invalid log data"});
  }
  const OnBatch on_batch = found->second.on_batch;  // the call may close the stream
  if (chunk.batch.end) sinks_.erase(found);
  on_batch(chunk.batch);
  // Request more only after passing on this batch: if the request cannot be sent, the stream ends.
  const auto open = sinks_.find(chunk.stream);
  if (open == sinks_.end()) return;
  if (open->second.paused)
    open->second.owes_credit = true;
  else
    deliver(from, driver::Envelope{wire::LogCredit{chunk.stream}});
}

void LogRelay::peer_lost(NodeId node) {
  std::erase_if(sources_, [&](const auto& one) { return one.first.first == node; });
  fail_sinks([&](const Sink& sink) { return sink.from == node; });
}

void LogRelay::fail_sinks(const std::function<bool(const Sink&)>& is_lost) {
  std::vector<OnBatch> cut_off;
  std::erase_if(sinks_, [&](const auto& one) {
    if (!is_lost(one.second)) return false;
    cut_off.push_back(one.second.on_batch);
    return true;
  });
  for (const OnBatch& on_batch : cut_off) on_batch({{}, true, "cannot reach the task's node"});
}

void LogRelay::arm_keepalive_timer() {
  if (!keepalive_timer_.armed()) keepalive_timer_.after(ports_.keepalive_interval);
}

void LogRelay::on_keepalive_timer() {
  for (const auto& [key, source] : sources_) {
    // Ignore errors: either earlier chunks are still in the queue, or the end of the link will be
    // reported.
    static_cast<void>(
        try_deliver(key.first, driver::Envelope{wire::LogChunk{key.second, {}}}).ok());
  }
  for (auto& [stream, sink] : sinks_) {
    if (++sink.missed_keepalives > kMaxMissedKeepalives) lost_nodes_.insert(sink.from);
  }
  fail_sinks([this](const Sink& sink) { return lost_nodes_.contains(sink.from); });
  lost_nodes_.clear();
  if (!sources_.empty() || !sinks_.empty()) arm_keepalive_timer();
}

void LogRelay::on_answer_timer() {
  const Instant now = ports_.loop.now();
  fail_sinks([now](const Sink& sink) { return sink.answer_deadline <= now; });
  Instant next = kNever;
  for (const auto& [stream, sink] : sinks_) next = earlier(next, sink.answer_deadline);
  if (next != kNever) answer_timer_.after(next - now);
}

void LogRelay::feed_all() {
  bool waiting = false;
  std::vector<SourceKey> keys;
  for (const auto& [key, source] : sources_) keys.push_back(key);
  for (const SourceKey& key : keys) {
    const auto found = sources_.find(key);
    if (found == sources_.end()) continue;
    if (!feed(key, found->second)) sources_.erase(key);
  }
  bool is_searching = false;
  for (const auto& [key, source] : sources_) {
    waiting = waiting || source.credit;
    is_searching = is_searching || (source.credit && source.log.is_searching());
  }
  if (waiting) timer_.after(is_searching ? milliseconds(1) : kFollowInterval);
}

bool LogRelay::feed(const SourceKey& key, Source& source) {
  if (!source.credit) return true;
  const TaskId task = source.log.task();
  // Check this before reading the files, so that the next call reads what is written in between.
  const bool has_ended = ports_.has_ended(task);
  LogSource advanced = source.log;
  wire::LogBatch batch = advanced.next_batch(ports_.directory(task), has_ended);
  const bool end = batch.end;
  const bool needs_credit = end || !batch.records.empty();
  const LogSource before = std::exchange(source.log, std::move(advanced));
  if (!needs_credit && !batch.is_caught_up) return true;
  source.credit = !needs_credit;
  // The reader may close the stream during this call, which destroys `source`.
  const Status sent =
      try_deliver(key.first, driver::Envelope{wire::LogChunk{key.second, std::move(batch)}});
  if (sent.ok()) return !end;
  if (sent.error().code != Errc::kLimit) {
    peer_lost(key.first);
    return false;
  }
  // The queue is full: send the same batch again next time.
  source = Source{before};
  return true;
}

}  // namespace es::daemon
