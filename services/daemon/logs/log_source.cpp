#include "services/daemon/logs/log_source.h"

#include <algorithm>
#include <utility>

#include "platform/linux/runtime/log_files.h"

namespace es::daemon {

namespace {

// Bytes of log files per batch. Limits how long one batch occupies the loop and the connection.
constexpr uint64_t kMaxChunkBytes = 64 << 10;
// How much of the files one call reads in search of requested lines: 50 ms on a slow card.
constexpr uint64_t kMaxSearchBytes = 1 << 20;

}  // namespace

Result<LogSource> LogSource::open(const wire::LogRequest& request, const std::string& directory,
                                  std::optional<SavedLog> saved) {
  LogSource source(request);
  if (request.saved_only) {
    if (saved) source.saved_ = std::move(saved->records);
    return source;
  }
  wire::LogRequest rest = request;
  if (request.tail >= 0) {
    const uint64_t lines =
        std::min<uint64_t>(static_cast<uint64_t>(request.tail), runtime::LogReader::kMaxTail);
    ES_TRY(const auto tail, runtime::LogReader(directory).tail(static_cast<size_t>(lines)));
    source.offset_ = tail.offset;
    rest.tail = static_cast<int64_t>(lines - tail.lines);
  }
  // This is an offset, not a time, because the clock may have been set back since the lines were
  // written.
  if (!request.follow) source.end_ = runtime::log_end(directory).value_or(UINT64_MAX);
  if (saved && !is_in_log(*saved, directory)) {
    source.saved_ = select_records(std::move(saved->records), rest);
    source.has_saved_end_ = true;
  }
  return source;
}

wire::LogBatch LogSource::next_batch(const std::string& directory, bool has_ended) {
  wire::LogBatch batch{std::exchange(saved_, {}), request_.saved_only, {}};
  const uint64_t requested = request_.chunk_bytes == 0 ? kMaxChunkBytes : request_.chunk_bytes;
  const auto chunk_bytes = static_cast<size_t>(
      std::clamp<uint64_t>(requested, runtime::LogReader::kMinReadBytes, kMaxChunkBytes));
  const uint64_t begin = offset_;
  is_searching_ = false;
  while (batch.records.empty() && !batch.end && !is_searching_) {
    auto read = runtime::LogReader(directory).read(offset_, chunk_bytes);
    if (!read.ok()) return {{}, true, read.error().message};
    if (read->lines.empty()) {
      batch.end = has_ended || !request_.follow;
      batch.is_caught_up = !batch.end && !std::exchange(was_caught_up_, true);
      if (batch.end && read->gap && !(has_saved_end_ && has_ended))
        batch.error = "output was lost: the node has restarted, or was short of memory";
      break;
    }
    take_lines(std::move(*read), batch);
    is_searching_ = batch.records.empty() && offset_ - begin >= kMaxSearchBytes;
  }
  if (batch.end && !request_.saved_only && runtime::has_lost_end(directory))
    batch.error = "output was lost: it could not be written";
  return batch;
}

void LogSource::take_lines(runtime::LogReader::Batch read, wire::LogBatch& batch) {
  offset_ = read.next_offset;
  batch.end = offset_ >= end_;
  for (runtime::LogLine& line : read.lines) {
    const bool follows_gap = std::exchange(read.gap, false);
    const bool too_late = request_.until.ns > 0 && line.time > request_.until;
    if (line.offset >= end_ || (too_late && request_.follow)) {
      batch.end = true;
      return;
    }
    has_reached_since_ = has_reached_since_ || line.time >= request_.since;
    if (!has_reached_since_ || too_late) continue;
    if (follows_gap && request_.with_stderr) {
      batch.records.push_back({line.time, true, true,
                               "edgeswarm: earlier output was lost: the log has reached its size "
                               "limit, or the node has restarted"});
    }
    if (line.from_stderr ? request_.with_stderr : request_.with_stdout)
      batch.records.push_back({line.time, line.from_stderr, line.complete, std::move(line.text)});
  }
}

}  // namespace es::daemon
