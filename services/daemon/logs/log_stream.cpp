#include "services/daemon/logs/log_stream.h"

#include <algorithm>
#include <utility>

#include "core/wire/codec.h"

namespace es::daemon {

namespace {

// Must not be below the length at which the shim splits lines (docs/internals/formats/shim.md).
constexpr size_t kMaxRecordBytes = 4096;
// The memory for decoding one batch. A batch of empty lines needs the most.
constexpr size_t kMaxBatchMemoryBytes = 4 * wire::kStreamWindowBytes;

// After a write, more lines may join the batch for so long. A task that writes 20 MB/s fills a tenth of a
// file of its log meanwhile.
constexpr Duration kBatchDelay = milliseconds(5);

// Another node's data is not trusted. Returns nothing for a batch that no task can have written.
std::optional<wire::LogBatch> decode_batch(std::string_view bytes) {
  wire::Budget budget(kMaxBatchMemoryBytes);
  auto batch = wire::decode<wire::LogBatch>(bytes, budget);
  const auto is_too_long = [](const auto& record) { return record.text.size() > kMaxRecordBytes; };
  if (!batch.ok() || std::ranges::any_of(batch->records, is_too_long)) return std::nullopt;
  return std::move(*batch);
}

}  // namespace

void LogSender::start(Link link) {
  link_ = std::move(link);
  timer_.after({});
}

bool LogSender::receive(const wire::StreamSegment& segment) {
  if (segment.acknowledged_bytes == 0) return segment.data.empty();  // a keepalive
  if (segment.acknowledged_bytes != std::exchange(unacknowledged_bytes_, 0)) return false;
  timer_.after({});
  return true;
}

void LogSender::on_write() {
  if (std::exchange(is_waiting_, false)) timer_.after(kBatchDelay);
}

void LogSender::send_batch() {
  // Before the files are read, so that no write falls between.
  if (source_.was_caught_up()) watch_.await_write(directory_(), listener_);
  is_waiting_ = false;
  // The task's state is read before its files, so that a later call reads what is written between.
  const wire::LogBatch batch = source_.next_batch(directory_(), has_task_ended_());
  if (batch.records.empty() && !batch.end && !batch.is_caught_up) {
    is_waiting_ = true;
    // All senders wake at the same moments.
    const Duration until_next{kFollowInterval.ns - loop_.now().ns % kFollowInterval.ns};
    return timer_.after(source_.is_searching() ? milliseconds(1) : until_next);
  }
  const std::string bytes = wire::encode(batch);
  unacknowledged_bytes_ = bytes.size();
  constexpr size_t kSegmentBytes = wire::kMaxStreamSegmentBytes;
  for (size_t at = 0; at < bytes.size(); at += kSegmentBytes)
    link_.send(
        {.data = bytes.substr(at, kSegmentBytes), .has_more = at + kSegmentBytes < bytes.size()});
  has_ended_ = batch.end;
  if (has_ended_) link_.on_done();
}

std::shared_ptr<LogReceiver> LogReceiver::open(StreamRelay& relay, NodeId node,
                                               const wire::LogRequest& request, OnBatch on_batch) {
  const auto receiver = std::make_shared<LogReceiver>(std::move(on_batch));
  // Only a client that does not follow is kept waiting by a silent node.
  const bool is_urgent = !request.follow && !request.saved_only;
  relay.open_endpoint(node, request, is_urgent, [receiver](const Status& answer) {
    if (!answer.ok()) receiver->fail(answer.error());
    return receiver->has_ended_ ? nullptr : receiver;
  });
  return receiver;
}

void LogReceiver::pause(bool is_paused) {
  is_paused_ = is_paused;
  if (!is_paused && !has_ended_ && owed_bytes_ > 0)
    link_.send({.acknowledged_bytes = std::exchange(owed_bytes_, 0)});
}

void LogReceiver::close() {
  if (has_ended_) return;
  end();
  if (link_.send) link_.send({.is_reset = true});
}

void LogReceiver::end() {
  has_ended_ = true;
  if (link_.on_done) link_.on_done();
}

bool LogReceiver::receive(const wire::StreamSegment& segment) {
  if (segment.data.empty()) return true;  // a keepalive
  partial_ += segment.data;
  const bool is_allowed = owed_bytes_ == 0 && partial_.size() <= wire::kStreamWindowBytes;
  if (is_allowed && segment.has_more) return true;
  owed_bytes_ = partial_.size();
  std::optional<wire::LogBatch> batch = decode_batch(std::exchange(partial_, {}));
  if (!is_allowed || !batch) {
    fail(corrupt("the task's node sent invalid log data"));
    return false;
  }
  if (batch->end) end();
  on_batch_(std::move(*batch));
  // The next batch is requested only now, because a request that cannot be sent ends the stream.
  pause(is_paused_);
  return true;
}

void LogReceiver::fail(const Error& error) {
  if (has_ended_) return;
  end();
  on_batch_({{},
             true,
             error.code == Errc::kUnavailable ? "cannot reach the task's node" : error.message});
}

LogReceiver::OnBatch with_saved_log(const wire::LogRequest& request,
                                    std::function<std::optional<SavedLog>()> find_saved,
                                    LogReceiver::OnBatch on_batch) {
  return [request, find_saved = std::move(find_saved), on_batch = std::move(on_batch),
          has_records = false](wire::LogBatch batch) mutable {
    has_records = has_records || !batch.records.empty();
    if (!has_records && batch.end && !batch.error.empty()) {
      if (auto saved = find_saved())
        batch.records = select_records(std::move(saved->records), request);
    }
    on_batch(std::move(batch));
  };
}

}  // namespace es::daemon
