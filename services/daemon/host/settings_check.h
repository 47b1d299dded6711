#pragma once
// SettingsCheck: finds the wrong lines of edgeswarm.conf, for `status`. Channels read that file at
// each run, so what the daemon has seen at its start is not enough.

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "core/wire/readings.h"

namespace es::daemon {

class SettingsCheck {
 public:
  // Returns at most wire::kMaxSettingsErrors texts without values, the worst first; none if `path` is
  // empty. Reads the file only if it has changed, because a slow card would stall the event loop.
  const std::vector<std::string>& errors(const std::string& path);
  // As of the last call of errors().
  const wire::UpdateSettings& updates() const { return updates_; }

 private:
  std::array<int64_t, 3> stamp_ = {};  // the file's size, and the time of its last change
  std::vector<std::string> errors_;
  wire::UpdateSettings updates_;
};

}  // namespace es::daemon
