#pragma once
// Log: the callback for this module's log lines. It is passed to each object, never global.
// LogLimit prevents a peer from flooding the log.

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "core/base/time.h"

namespace es::transport {

enum class LogLevel { kInfo, kWarning };
using Log = std::function<void(LogLevel, std::string_view line)>;

// A token bucket: lets `burst` lines pass, then one per `interval`. The next line that passes says
// how many lines were left out.
class LogLimit {
 public:
  LogLimit(Log log, int burst, Duration interval)
      : log_(std::move(log)), burst_(burst), tokens_(burst), interval_(interval) {}

  void line(Instant now, LogLevel level, std::string text) {
    const int64_t earned = (now - last_).ns / interval_.ns;
    if (earned > 0) {
      tokens_ = static_cast<int>(std::min<int64_t>(burst_, tokens_ + earned));
      last_ = now;
    }
    if (tokens_ == 0) {
      ++suppressed_;
      return;
    }
    --tokens_;
    if (suppressed_ > 0)
      text += " (and " + std::to_string(suppressed_) + " lines like this were left out)";
    suppressed_ = 0;
    if (log_) log_(level, text);
  }

 private:
  Log log_;
  int burst_;
  int tokens_;
  Duration interval_;
  Instant last_;
  uint64_t suppressed_ = 0;
};

}  // namespace es::transport
