#pragma once
// What nodes tell each other about their wall clocks (docs/internals/design/operation.md#time). The
// node's step function never sees this.

#include <array>
#include <cstdint>
#include <string>

#include "core/base/fields.h"
#include "core/base/time.h"

namespace es::wire {

// The best that a board's clock has.
enum class TimeSource : uint8_t {
  kNone,     // it runs freely
  kManager,  // it follows a manager
  kRtc,      // a clock chip that has kept the time
  kGps,      // a reference clock of chrony
  kServer,   // a time server outside the cluster
};
constexpr auto enum_names(TimeSource) {
  using enum TimeSource;
  return std::array{EnumName{kNone, "none"}, EnumName{kManager, "manager"}, EnumName{kRtc, "rtc"},
                    EnumName{kGps, "gps"}, EnumName{kServer, "server"}};
}

// Whether the time comes from outside, so that setting it would not last.
constexpr bool is_external(TimeSource source) {
  return source == TimeSource::kGps || source == TimeSource::kServer;
}

struct ClockReadings {
  // From the first request of a collection until this reply, by the manager that has asked. When
  // that manager read its own clock, this one showed up to so much less than `Time`.
  int64_t delay_ns = 0;
  bool has_chrony = false;    // chronyd runs, and the daemon may use it
  bool is_being_set = false;  // by `time set`
  std::string error = {};     // of the last use of chronyd, or of the last `time set`

  static constexpr auto kFields = field_list(field(1, "DelayNanoseconds", &ClockReadings::delay_ns),
                                             field(2, "Chrony", &ClockReadings::has_chrony),
                                             field(3, "BeingSet", &ClockReadings::is_being_set),
                                             field(4, "Error", &ClockReadings::error));
  bool operator==(const ClockReadings&) const = default;
};

// The body of POST /time, and the message that the manager then sends to all nodes. Their readings
// show the result.
struct SetClock {
  WallTime time;  // from 2020 to 2099

  bool is_valid() const {
    return time.ns >= seconds(1'577'836'800).ns && time.ns < seconds(4'102'444'800).ns;
  }

  static constexpr auto kFields = field_list(field(1, "Time", &SetClock::time));
};

}  // namespace es::wire
