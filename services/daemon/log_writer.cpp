#include "services/daemon/log_writer.h"

#include <unistd.h>

#include <string>

#include "platform/linux/os/cancellation.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/systemd.h"

namespace es::daemon {

namespace {

std::string level_prefix(LogLevel level, bool is_journal) {
  constexpr const char* kPriorities[] = {"<7>", "<6>", "<4>", "<3>"};  // in the order of LogLevel
  if (is_journal) return kPriorities[static_cast<size_t>(level)];
  std::string name(log_level_name(level));
  for (char& c : name) c = static_cast<char>(c - 'a' + 'A');
  return name + " ";
}

}  // namespace

LogWriter::LogWriter(LogLevel min_level)
    : LogWriter(min_level, {[](std::string_view line) { os::write_all(STDERR_FILENO, line); },
                            os::steady_now, os::is_journal_stream(STDERR_FILENO)}) {}

LogWriter::LogWriter(LogLevel min_level, Output output)
    : min_level_(min_level), output_(std::move(output)) {}

Logger LogWriter::logger(Literal component) {
  return {[this](const LogRecord& record) { write(record); }, component};
}

void LogWriter::write(const LogRecord& record) {
  if (record.level < min_level_) return;
  const Key key{record.component.view(), record.message.view()};
  const std::lock_guard lock(mutex_);
  uint64_t& suppressed = suppressed_[key];
  RateLimiter<Key>& limiter = record.level < LogLevel::kWarn ? info_limiter_ : warn_limiter_;
  if (!limiter.allow(output_.now(), key)) {
    ++suppressed;
    return;
  }
  std::string line = level_prefix(record.level, output_.is_journal);
  const std::string text = format_log_record(record);
  line.append(text, 0, kMaxRecordBytes);
  if (text.size() > kMaxRecordBytes) line += "...";
  if (suppressed > 0) line += " suppressed=" + std::to_string(std::exchange(suppressed, 0));
  output_.write(line + "\n");
}

}  // namespace es::daemon
