#include "services/daemon/logs/saved_log.h"

#include <utility>

#include "platform/linux/runtime/log_files.h"
#include "platform/linux/runtime/log_frame.h"
#include "platform/linux/runtime/log_reader.h"

namespace es::daemon {

void LogTail::add(wire::LogRecord record) {
  const auto size_of = [](const wire::LogRecord& one) { return one.text.size() + 1; };
  bytes_ += size_of(record);
  records_.push_back(std::move(record));
  while (records_.size() > kMaxSavedRecords ||
         bytes_ - size_of(records_.front()) >= kSavedLogBytes) {
    bytes_ -= size_of(records_.front());
    records_.pop_front();
    is_truncated_ = true;
  }
}

std::vector<wire::LogRecord> LogTail::records() const {
  std::vector<wire::LogRecord> all;
  if (is_truncated_ && !records_.empty()) {
    all.push_back({records_.front().time, true, true,
                   "edgeswarm: earlier output was lost: only the end of the log was saved"});
  }
  all.insert(all.end(), records_.begin(), records_.end());
  return all;
}

Result<SavedLog> read_log_tail(const std::string& directory) {
  // Contains more than LogTail keeps, so that it drops a first frame that is cut.
  constexpr uint64_t kMaxFileBytes =
      kSavedLogBytes + kMaxSavedRecords * runtime::kFrameHeaderBytes + 2 * runtime::kMaxFrameBytes;
  const runtime::LogReader reader(directory);
  ES_TRY(const uint64_t end, runtime::log_end(directory));
  SavedLog saved;
  LogTail tail;
  for (uint64_t offset = end > kMaxFileBytes ? end - kMaxFileBytes : 0; offset < end;) {
    ES_TRY(runtime::LogReader::Batch batch, reader.read(offset));
    if (batch.lines.empty()) break;
    if (batch.gap) tail.mark_truncated();
    for (runtime::LogLine& line : batch.lines) {
      saved.last_offset = line.offset;
      tail.add({line.time, line.from_stderr, line.complete, std::move(line.text)});
    }
    offset = batch.next_offset;
  }
  saved.records = tail.records();
  return saved;
}

// After a reboot, another frame may have the same offset.
bool is_in_log(const SavedLog& saved, const std::string& directory) {
  const auto batch =
      runtime::LogReader(directory).read(saved.last_offset, runtime::LogReader::kMinReadBytes);
  if (!batch.ok() || batch->lines.empty() || saved.records.empty()) return false;
  const runtime::LogLine& line = batch->lines.front();
  return line.offset == saved.last_offset && line.time == saved.records.back().time;
}

std::vector<wire::LogRecord> select_records(std::vector<wire::LogRecord> records,
                                            const wire::LogRequest& request) {
  auto first = request.tail < 0 ? records.begin() : records.end();
  for (int64_t lines = 0; lines < request.tail && first != records.begin();) {
    --first;
    if (first == records.begin() || (first - 1)->complete) ++lines;
  }
  records.erase(records.begin(), first);
  std::erase_if(records, [&](const wire::LogRecord& record) {
    return record.time < request.since || (request.until.ns > 0 && record.time > request.until) ||
           !(record.from_stderr ? request.with_stderr : request.with_stdout);
  });
  return records;
}

}  // namespace es::daemon
