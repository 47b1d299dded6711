#pragma once
// The log stream format of Docker's API. Each record is a frame with a header of 8 bytes and a
// payload ("stdcopy"). The payload starts with the time and the details if the client requested
// them; the CLI uses the details to identify the task.

#include <string>
#include <utility>
#include <vector>

#include "core/wire/log_stream.h"

namespace es::daemon::log_format {

struct DockerFormat {
  bool framed = true;  // false for a task with a terminal: no frame headers
  bool timestamps = false;
  // Sorted by name; empty: no details. Names and values get query encoding.
  std::vector<std::pair<std::string, std::string>> details;
};

// Formats a record. Adds a newline if the record completes its line.
std::string docker_frame(const wire::LogRecord& record, const DockerFormat& format);

// Returns `payload` with a frame header.
std::string framed(std::string_view payload, bool from_stderr);

}  // namespace es::daemon::log_format
