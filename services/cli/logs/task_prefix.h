#pragma once
// TaskPrefix: the prefix of each line in a service's log, "web.1.x0zhu2tmn5ju@pi-3    | ". It
// requests each name only once.

#include <map>
#include <string>

#include "services/cli/client/engine.h"
#include "services/cli/logs/log_line.h"

namespace es::cli {

struct PrefixOptions {
  bool no_resolve = false;  // ids instead of names
  bool no_task_ids = false;
  bool no_trunc = false;
};

class TaskPrefix {
 public:
  // `slot_width`: digits of the highest slot, so that lines are aligned.
  TaskPrefix(Engine& engine, PrefixOptions options, size_t slot_width)
      : engine_(engine), options_(options), slot_width_(slot_width) {}

  // If a service or node no longer exists, shows its ID. If a task no longer exists, shows slot 0.
  std::string of(const LogLine& line);

 private:
  std::string make(const LogLine& line);
  std::string name_at(const std::string& path, const char* pointer, const char* other_pointer);

  Engine& engine_;
  PrefixOptions options_;
  size_t slot_width_;
  std::map<std::string, std::string> known_;  // task id -> prefix
};

}  // namespace es::cli
