#include "core/base/log.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/text.h"

namespace es {

namespace {

constexpr std::string_view kLogLevelNames[] = {"debug", "info", "warn", "error"};

// Other nodes choose some values. Bytes above ASCII are escaped, too, because UTF-8 can encode the
// C1 controls of a terminal.
void append_log_value(std::string& out, std::string_view value) {
  const auto is_bare = [](char c) { return c > ' ' && c <= '~' && c != '"' && c != '='; };
  if (!value.empty() && std::all_of(value.begin(), value.end(), is_bare)) {
    out += value;
    return;
  }
  out += '"';
  for (const char c : value) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < ' ' || byte > '~') {
      out += "\\x" + hex_text(byte, 2);
      continue;
    }
    if (c == '"' || c == '\\') out += '\\';
    out += c;
  }
  out += '"';
}

}  // namespace

std::string_view log_level_name(LogLevel level) {
  return kLogLevelNames[static_cast<size_t>(level)];
}

std::optional<LogLevel> parse_log_level(std::string_view name) {
  const auto found = std::find(std::begin(kLogLevelNames), std::end(kLogLevelNames), name);
  if (found == std::end(kLogLevelNames)) return std::nullopt;
  return static_cast<LogLevel>(found - std::begin(kLogLevelNames));
}

LogField::LogField(Literal name, std::string_view text) : key(name), value(text) {}

LogField::LogField(Literal name, const Error& error) : key(name), value(error.message) {}

LogField::LogField(Literal name, Duration duration)
    : key(name),
      value(duration.ms() % 1'000 == 0 ? std::to_string(duration.ms() / 1'000) + "s"
                                       : std::to_string(duration.ms()) + "ms") {}

std::string format_log_record(const LogRecord& record) {
  std::string line(record.component.view());
  line.append(": ").append(record.message.view());
  for (const LogField& field : record.fields) {
    line.append(" ").append(field.key.view()).append("=");
    append_log_value(line, field.value);
  }
  return line;
}

Logger::Logger(LogSink sink, Literal component) : sink_(std::move(sink)), component_(component) {}

Logger Logger::with_component(Literal component) const { return {sink_, component}; }

void Logger::debug(Literal message, LogFields fields) const {
  write({LogLevel::kDebug, component_, message, fields});
}

void Logger::info(Literal message, LogFields fields) const {
  write({LogLevel::kInfo, component_, message, fields});
}

void Logger::warn(Literal message, LogFields fields) const {
  write({LogLevel::kWarn, component_, message, fields});
}

void Logger::error(Literal message, LogFields fields) const {
  write({LogLevel::kError, component_, message, fields});
}

void Logger::write(LogRecord record) const {
  if (sink_) sink_(std::move(record));
}

}  // namespace es
