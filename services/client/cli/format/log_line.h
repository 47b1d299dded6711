#pragma once
// LogLine: the payload of one log frame, "[TIME ]DETAILS TEXT". The details identify the task.

#include <map>
#include <string>
#include <string_view>

#include "core/base/result.h"

namespace es::client::cli {

struct LogLine {
  std::string_view time;                       // empty without timestamps
  std::map<std::string, std::string> details;  // "com.docker.swarm.task.id" and others
  std::string_view text;

  std::string detail(const std::string& name) const;
};

// Parses the payload of a frame. The result points into it. Errors: kCorrupt.
Result<LogLine> parse_log_line(std::string_view payload, bool has_time);

}  // namespace es::client::cli
