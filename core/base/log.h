#pragma once
// Logger: structured log records for the operator. A record has a level, a component, a constant
// message and key-value fields:
//
//     log.warn("registration rejected", {{"node", id}, {"error", status.error()}});
//
// The core emits records as effects; other layers pass them to the daemon's sink, which filters,
// limits and prints them (services/daemon/log_writer.h). Never log a secret, a key or a token.

#include <concepts>
#include <functional>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/base/time.h"

namespace es {

enum class LogLevel {
  kDebug,  // details for developers
  kInfo,   // a decision or a change of state, with its reason
  kWarn,   // something is wrong, and the node copes with it
  kError,  // the node cannot do a part of its job
};

// "debug", "info", "warn" or "error", as dockerd's --log-level has them.
std::string_view log_level_name(LogLevel level);
// Returns the level with this name; empty if there is none.
std::optional<LogLevel> parse_log_level(std::string_view name);

// A string literal. Records can keep it without a copy, and a program has a bounded number of them,
// so they can be the keys of a rate limiter.
class Literal {
 public:
  consteval Literal(const char* text) : text_(text) {}
  std::string_view view() const { return text_; }

 private:
  const char* text_;
};

struct LogField {
  Literal key;        // lower case, with underscores
  std::string value;  // any bytes; they are quoted when printed

  LogField(Literal name, std::string_view text);
  LogField(Literal name, const Error& error);
  LogField(Literal name, Duration duration);  // "250ms", "15s"
  template <std::integral Number>
  LogField(Literal name, Number number) : key(name), value(std::to_string(number)) {}
  // IDs and addresses.
  template <class T>
    requires requires(const T& object) { object.to_string(); }
  LogField(Literal name, const T& object) : key(name), value(object.to_string()) {}
};
using LogFields = std::initializer_list<LogField>;

struct LogRecord {
  LogLevel level = LogLevel::kInfo;
  Literal component = "";  // "raft", "orchestrator", "store"
  Literal message = "";    // lower case, without a trailing dot
  std::vector<LogField> fields;
};

// Returns `component: message key=value key="two words"`. Values are quoted and escaped as in
// logfmt, so the result is one line without control characters.
std::string format_log_record(const LogRecord& record);

using LogSink = std::function<void(LogRecord)>;

// A sink and a component. Cheap to copy. It may be used on the threads that its sink allows.
class Logger {
 public:
  Logger() = default;  // discards all records
  Logger(LogSink sink, Literal component);

  // Returns a logger with the same sink, for another component.
  Logger with_component(Literal component) const;

  void debug(Literal message, LogFields fields = {}) const;
  void info(Literal message, LogFields fields = {}) const;
  void warn(Literal message, LogFields fields = {}) const;
  void error(Literal message, LogFields fields = {}) const;
  // Passes on a record that has its own component, such as an effect of the core.
  void write(LogRecord record) const;

 private:
  LogSink sink_;
  Literal component_ = "";
};

}  // namespace es
