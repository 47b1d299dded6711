#pragma once
// Runs a scenario file, and returns "ok" or the line that failed. Each grammar of
// docs/internals/formats/scenarios.md is a LineHandler.

#include <functional>
#include <string>
#include <string_view>

#include "core/base/result.h"
#include "tests/scenario/line.h"

namespace es::scenario {

// Runs one line. Errors: what was expected and what was seen, or why the line is invalid. An error
// ends the scenario.
using LineHandler = std::function<Status(Line&)>;

struct Verdict {
  bool passed = false;
  std::string text;  // "ok FILE" or "FAIL FILE:LINE: …"
};

Verdict run_file(const std::string& path, const LineHandler& handler);
// Runs a scenario from `text`; `name` is the file name in messages.
Verdict run_text(const std::string& name, std::string_view text, const LineHandler& handler);

// Runs a file of the raft grammar (docs/internals/formats/scenarios.md) in a new world.
Verdict run_raft_file(const std::string& path);

}  // namespace es::scenario
