#pragma once
// TaskPrefix: the prefix of each line in a service's log, "web.1.x0zhu2tmn5ju@pi-3    | ". It
// requests each name only once.

#include <map>
#include <string>

#include "services/cli/client/engine_client.h"
#include "services/cli/logs/log_line.h"

namespace es::cli {

struct PrefixOptions {
  bool no_resolve = false;  // IDs instead of names
  bool no_task_ids = false;
  bool no_trunc = false;
};

class TaskPrefix {
 public:
  // `slot_width`: digits of the highest slot, so that lines are aligned.
  TaskPrefix(EngineClient& engine, PrefixOptions options, size_t slot_width)
      : engine_(engine), options_(options), slot_width_(slot_width) {}

  // Returns the prefix for `line`. Shows the ID of a service or node that no longer exists, and
  // slot 0 for a task that no longer exists.
  std::string of(const LogLine& line);

 private:
  std::string make(const LogLine& line);
  std::string name_at(const std::string& path, const char* pointer, const char* other_pointer);

  EngineClient& engine_;
  PrefixOptions options_;
  size_t slot_width_;
  std::map<std::string, std::string> known_;  // task ID -> prefix
};

}  // namespace es::cli
