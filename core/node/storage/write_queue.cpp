#include "core/node/storage/write_queue.h"

#include <algorithm>
#include <utility>

namespace es::node {

namespace {

// Records of Raft. After a disk failure, only their values on the disk count.
constexpr std::string_view kRaftRecordPrefix = "raft/";

bool is_final(const Status& status) { return !status.ok() && status.error().code != Errc::kLimit; }

}  // namespace

// A batch is applied in the order reset, snapshot, truncate, append, compact, hard state, records
// (ports/store.h). `next` may be merged into `last` only if none of its steps comes before a step
// of `last`.
bool WriteQueue::can_merge(const Write& last, const ports::Batch& next, size_t next_bytes) {
  if (next.reset_log || next.snapshot || next.truncate_from || next.compact_to) return false;
  if (last.batch.compact_to && !next.entries.empty()) return false;
  return last.bytes + next_bytes <= kMaxMergedWriteBytes;
}

void WriteQueue::add(ports::Batch batch, uint64_t raft_batch) {
  if (suspended_) return defer(batch);
  const size_t bytes = batch.size_bytes();
  waiting_bytes_ += bytes;
  // The first write may be about to be sent again, so it must not change.
  if (waiting_.empty() || retry_at_ != kNever || !can_merge(waiting_.back(), batch, bytes)) {
    waiting_.push_back({std::move(batch), {}, bytes, 0, {}, {}});
  } else {
    Write& last = waiting_.back();
    std::move(batch.entries.begin(), batch.entries.end(), std::back_inserter(last.batch.entries));
    if (batch.hard_state) last.batch.hard_state = batch.hard_state;
    for (auto& [name, value] : batch.records) last.batch.records[name] = std::move(value);
    last.bytes += bytes;
  }
  if (raft_batch != 0) waiting_.back().raft_batches.push_back(raft_batch);
}

void WriteQueue::forget_raft() {
  for (Write& write : waiting_) write.raft_batches.clear();
  for (Write& write : in_flight_) write.raft_batches.clear();
}

// Drops Raft's writes, because Raft starts again from the content of the disk.
void WriteQueue::suspend() {
  suspended_ = true;
  deferred_ = {};
  for (Write& write : in_flight_) defer(write.batch);
  for (Write& write : waiting_) defer(write.batch);
  in_flight_.clear();
  waiting_.clear();
  waiting_bytes_ = 0;
  retry_at_ = kNever;
}

void WriteQueue::defer(ports::Batch& batch) {
  if (batch.reset_log) deferred_.hard_state = batch.hard_state;
  deferred_.reset_log = deferred_.reset_log || batch.reset_log;
  for (auto& [name, value] : batch.records) {
    if (!name.starts_with(kRaftRecordPrefix) || batch.reset_log)
      deferred_.records[name] = std::move(value);
  }
}

ports::Loaded WriteQueue::deferred_log() const {
  ports::Loaded loaded;
  loaded.hard_state = deferred_.hard_state.value_or(ports::StoredHardState{});
  for (const auto& [name, value] : deferred_.records) {
    if (value && name.starts_with(kRaftRecordPrefix)) loaded.records[name] = *value;
  }
  return loaded;
}

void WriteQueue::resume() {
  suspended_ = false;
  if (!deferred_.empty()) add(std::exchange(deferred_, {}));
}

bool WriteQueue::fits_in_flight(const Write& next) const {
  if (in_flight_.empty()) return true;
  size_t bytes = next.bytes;
  for (const Write& write : in_flight_) bytes += write.bytes;
  return refusals_ < 2 && in_flight_.size() < kMaxWritesInFlight && bytes <= kMaxWriteBytesInFlight;
}

void WriteQueue::advance(Step& step) {
  if (suspended_ || (step.now < retry_at_ && retry_at_ != kNever)) return;
  retry_at_ = kNever;
  while (!waiting_.empty() && fits_in_flight(waiting_.front())) {
    Write& next = in_flight_.emplace_back(std::move(waiting_.front()));
    waiting_.pop_front();
    waiting_bytes_ -= next.bytes;
    next.id = ++last_id_;
    next.submitted_at = step.now;
    step.out.add(Persist{next.id, next.batch});
  }
  if (waiting_.empty()) refusals_ = 0;
}

std::vector<WriteQueue::Completion> WriteQueue::done(Instant now, uint64_t id,
                                                     const Status& status) {
  const auto refused = [](const Write& write) {
    return !write.result->ok() && write.result->error().code == Errc::kLimit;
  };
  // The store begins a write when it has finished the one before, so its time counts from there.
  // Not so after a late completion: both may have shared one sync, and the second would look quick.
  bool follows_timely_result = false;
  for (Write& write : in_flight_) {
    if (follows_timely_result) write.submitted_at = now;
    if (write.id != id) continue;
    write.result = status;
    follows_timely_result = now - write.submitted_at < kDiskTimeout;
  }
  std::vector<Completion> done;
  const auto failed = [](const Write& write) { return write.result && is_final(*write.result); };
  if (std::any_of(in_flight_.begin(), in_flight_.end(), failed)) {
    while (in_flight_.front().result && in_flight_.front().result->ok()) {
      done.push_back({std::move(in_flight_.front().raft_batches), {}});
      in_flight_.pop_front();
    }
    // Completions come in order, so nothing after the first failure is durable.
    done.push_back({in_flight_.front().raft_batches, status});
    suspend();
    return done;
  }
  while (!in_flight_.empty() && in_flight_.front().result && !refused(in_flight_.front())) {
    done.push_back({std::move(in_flight_.front().raft_batches), *in_flight_.front().result});
    in_flight_.pop_front();
  }
  const auto completed = [](const Write& write) { return write.result.has_value(); };
  if (!in_flight_.empty() && std::all_of(in_flight_.begin(), in_flight_.end(), completed))
    retry(now);
  return done;
}

// Sends the refused write and all later ones again, to keep their order. If a later batch was
// written although an earlier one was not, it first truncates its own entries.
void WriteQueue::retry(Instant now) {
  for (; !in_flight_.empty(); in_flight_.pop_back()) {
    Write& write = in_flight_.back();
    counters_.retried += !write.result->ok();
    waiting_bytes_ += write.bytes;
    write.id = 0;
    write.result.reset();
    ports::Batch& batch = write.batch;
    if (!batch.entries.empty() && !batch.truncate_from)
      batch.truncate_from = batch.entries.front().index;
    waiting_.push_front(std::move(write));
  }
  ++refusals_;
  retry_at_ = now + kWriteRetryDelay;
}

bool WriteQueue::holds_record(const std::string& name) const {
  const auto has = [&name](const Write& write) { return write.batch.records.contains(name); };
  return deferred_.records.contains(name) || std::any_of(waiting_.begin(), waiting_.end(), has) ||
         std::any_of(in_flight_.begin(), in_flight_.end(), has);
}

bool WriteQueue::holds_snapshot() const {
  const auto has = [](const Write& write) { return write.batch.snapshot.has_value(); };
  return std::any_of(waiting_.begin(), waiting_.end(), has) ||
         std::any_of(in_flight_.begin(), in_flight_.end(), has);
}

}  // namespace es::node
