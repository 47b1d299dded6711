#pragma once
// WriteHistory: what one card has taken in each hour of the last two days, and from which tasks.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "core/base/time.h"
#include "core/wire/readings.h"

namespace es::agent {

class WriteHistory {
 public:
  // The key is a name such as "web.1", so that a task that was replaced keeps its share.
  using BytesByTask = std::map<std::string, int64_t>;

  WriteHistory(std::string device, Instant now)
      : device_(std::move(device)), hour_ends_at_(now + hours(1)) {}

  // Adds what was written since the previous call. `bytes` is from the counter of the device, and
  // need not be the sum of `writers`.
  void add(Instant now, int64_t bytes, const BytesByTask& writers);
  // Returns nothing during the first two days.
  std::optional<wire::CardWrites> readings() const;

 private:
  struct Hour {
    int64_t bytes = 0;
    BytesByTask writers;
  };

  std::string device_;
  Instant hour_ends_at_;
  Hour current_;
  std::deque<Hour> past_;  // the oldest first
};

}  // namespace es::agent
