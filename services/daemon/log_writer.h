#pragma once
// LogWriter: the sink of all loggers in the daemon. It filters records by level, limits their rate,
// and writes each as one line:
//
//     WARN transport: inbound connection closed address=10.0.0.9:41234 reason="..." suppressed=12
//
// The rate is limited for each pair of component and message. `suppressed` counts the records of
// that pair that were dropped since its previous line. Any thread may log.

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string_view>
#include <utility>

#include "core/base/log.h"
#include "core/base/rate_limiter.h"

namespace es::daemon {

class LogWriter {
 public:
  // Warnings and errors. A peer that is always refused may dial for months, and log lines wear out
  // the card. So after a burst that shows the problem, one line is written per interval.
  static constexpr int kWarnBurst = 10;
  static constexpr Duration kWarnInterval = minutes(1);
  // Info and debug. The burst must hold a line for each task of a few nodes that fail together.
  static constexpr int kInfoBurst = 1'000;
  static constexpr Duration kInfoInterval = seconds(1);
  // Longer records are truncated, since peers choose some values. Must stay below journald's
  // LineMax (48 KiB), after which the rest would become a record of its own.
  static constexpr size_t kMaxRecordBytes = 4'000;

  struct Output {
    std::function<void(std::string_view line)> write;  // with its newline; one call at a time
    std::function<Instant()> now;                      // a monotonic clock
    bool is_journal = false;  // lines start with a priority, "<4>" (sd-daemon(3)), not with a level
  };

  // Writes the records of `min_level` and above to standard error, and ignores write errors.
  explicit LogWriter(LogLevel min_level);
  LogWriter(LogLevel min_level, Output output);

  // The writer must outlive the logger and its copies.
  Logger logger(Literal component);

 private:
  using Key = std::pair<std::string_view, std::string_view>;  // component, message

  void write(const LogRecord& record);

  const LogLevel min_level_;
  const Output output_;
  std::mutex mutex_;  // guards all below, and the output
  RateLimiter<Key> info_limiter_{kInfoBurst, kInfoInterval};
  RateLimiter<Key> warn_limiter_{kWarnBurst, kWarnInterval};
  std::map<Key, uint64_t> suppressed_;
};

}  // namespace es::daemon
