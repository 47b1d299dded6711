#pragma once
// Compares the clocks of the nodes in an overview that has its readings.

#include <optional>
#include <string>

#include "services/shared/schema/overview.h"

namespace es::status {

// Above what NTP leaves on any link, and below what jobs and certificates notice.
constexpr Duration kMaxClockSkew = seconds(5);

// A clock showed a time between these two when the readings were requested.
struct ClockRange {
  WallTime earliest;
  WallTime latest;
};

// Returns nothing if the node has not reported its time.
std::optional<ClockRange> clock_of(const schema::NodeOverview& node);

// By how much `clock` is at least ahead of `reference`; negative if it is behind.
Duration least_offset(const ClockRange& clock, const ClockRange& reference);

constexpr bool is_skewed(Duration offset) {
  return offset > kMaxClockSkew || offset < Duration() - kMaxClockSkew;
}

// Returns "12s ahead of" or "3h behind".
std::string offset_text(Duration offset);

// Returns the manager whose clock agrees with most managers; among equals, the leader. Null if no
// manager has reported its time. What workers report does not count.
const schema::NodeOverview* reference_clock(const schema::Overview& overview);

// True if a manager follows a time server, or has a clock chip or GPS.
bool has_time_source(const schema::Overview& overview);

}  // namespace es::status
