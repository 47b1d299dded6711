#include "services/daemon/log_relay.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace es::daemon {

namespace {

// Must not be below the length at which the shim splits lines (docs/formats/shim.md).
constexpr size_t kMaxRecordBytes = 4096;
// Bytes of log files per batch. Limits how long one batch occupies the loop and the connection.
constexpr uint64_t kMaxChunkBytes = 64 << 10;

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
  sinks_.emplace(stream, Sink{node, std::move(on_batch)});
  arm_keepalive_timer();
  if (lost_nodes_.contains(node))
    fail_sinks([&](const Sink& sink) { return sink.from == node; });
  else
    deliver(node, driver::Envelope{wire::LogSubscribe{stream, request}});
  return stream;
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
  Source source{ask.request, runtime::LogReader(ports_.directory(ask.request.task))};
  const auto offset = first_offset(ask.request, source.reader);
  if (!offset.ok()) {
    deliver(from, driver::Envelope{wire::LogChunk{ask.stream, {{}, true, offset.error().message}}});
    return;
  }
  source.offset = *offset;
  // This is an offset, not a time, because the clock may have been set back since the lines were
  // written.
  if (!ask.request.follow) source.end = source.reader.tail(0).value_or(UINT64_MAX);
  sources_.insert_or_assign({from, ask.stream}, std::move(source));
  arm_keepalive_timer();
  timer_.after(milliseconds(0));
}

Result<uint64_t> LogRelay::first_offset(const wire::LogRequest& request,
                                        const runtime::LogReader& reader) const {
  uint64_t offset = 0;
  if (request.since.ns > 0) {
    ES_TRY(offset, reader.since(request.since));
  }
  if (request.tail >= 0) {
    ES_TRY(const uint64_t tail, reader.tail(std::min<uint64_t>(static_cast<uint64_t>(request.tail),
                                                               runtime::LogReader::kMaxTail)));
    offset = std::max(offset, tail);
  }
  return offset;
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
  if (chunk.batch.records.empty() && !chunk.batch.end) return;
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

void LogRelay::feed_all() {
  bool waiting = false;
  std::vector<SourceKey> keys;
  for (const auto& [key, source] : sources_) keys.push_back(key);
  for (const SourceKey& key : keys) {
    const auto found = sources_.find(key);
    if (found == sources_.end()) continue;
    if (!feed(key, found->second)) sources_.erase(key);
  }
  for (const auto& [key, source] : sources_) waiting = waiting || source.credit;
  if (waiting) timer_.after(kFollowInterval);
}

bool LogRelay::feed(const SourceKey& key, Source& source) {
  if (!source.credit) return true;
  // Check this before reading the files, so that the next call reads what is written in between.
  const bool ended = !source.request.follow || ports_.has_ended(source.request.task);
  const uint64_t before = source.offset;
  auto read = next_batch(source);
  wire::LogBatch batch =
      read.ok() ? std::move(*read) : wire::LogBatch{{}, true, read.error().message};
  if (batch.records.empty() && !batch.end && !ended) return true;
  batch.end = batch.end || (ended && batch.records.empty());
  source.credit = false;
  const bool end = batch.end;
  const Status sent =
      try_deliver(key.first, driver::Envelope{wire::LogChunk{key.second, std::move(batch)}});
  if (sent.ok()) return !end;
  if (sent.error().code != Errc::kLimit) {
    peer_lost(key.first);
    return false;
  }
  // The queue is full: send the same batch again next time.
  source.offset = before;
  source.credit = true;
  return true;
}

// Reads until it finds requested lines, or the end of the log.
Result<wire::LogBatch> LogRelay::next_batch(Source& source) const {
  wire::LogBatch batch;
  const uint64_t requested_bytes =
      source.request.chunk_bytes == 0 ? kMaxChunkBytes : source.request.chunk_bytes;
  const auto chunk_bytes = static_cast<size_t>(
      std::clamp<uint64_t>(requested_bytes, runtime::LogReader::kMinReadBytes, kMaxChunkBytes));
  while (batch.records.empty() && !batch.end) {
    ES_TRY(runtime::LogReader::Batch read, source.reader.read(source.offset, chunk_bytes));
    if (read.lines.empty()) break;
    source.offset = read.next_offset;
    for (runtime::LogLine& line : read.lines) {
      const bool too_late = source.request.until.ns > 0 && line.time > source.request.until;
      if (line.offset >= source.end || (too_late && source.request.follow)) {
        batch.end = true;
        break;
      }
      const bool wanted =
          line.from_stderr ? source.request.with_stderr : source.request.with_stdout;
      if (wanted && !too_late)
        batch.records.push_back({line.time, line.from_stderr, line.complete, std::move(line.text)});
    }
  }
  return batch;
}

}  // namespace es::daemon
