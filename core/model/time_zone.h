#pragma once
// TimeZone: the offset of local time from UTC, as a POSIX TZ rule (POSIX.1-2024 section 8.3). It
// knows only the present rule of a place, not its history. Times are seconds since 1970 UTC.

#include <cstdint>
#include <optional>
#include <string_view>

#include "core/base/result.h"

namespace es {

constexpr int64_t kSecondsPerDay = 86'400;

struct TimeZone {
  // "Mm.w.d/time"
  struct Transition {
    unsigned month = 1;    // 1..12
    unsigned week = 1;     // 1..5; 5: the last one
    unsigned weekday = 0;  // 0: Sunday
    int64_t time_s = 0;    // after midnight, in the local time before the transition

    bool operator==(const Transition&) const = default;
  };
  struct SummerTime {
    int64_t offset_s = 0;
    Transition start;
    Transition end;

    bool operator==(const SummerTime&) const = default;
  };
  // The time from one transition up to, but not including, the next one.
  struct Period {
    int64_t begin_s = 0;
    int64_t end_s = 0;
    int64_t offset_s = 0;
    int64_t previous_offset_s = 0;
  };

  int64_t offset_s = 0;  // local time minus UTC
  std::optional<SummerTime> summer;

  // Pre: `at_s` is in the years 1960..2300.
  Period period_at(int64_t at_s) const;
  bool operator==(const TimeZone&) const = default;
};

// Parses a name of the IANA database, such as "Europe/Berlin", or a rule, such as
// "CET-1CEST,M3.5.0,M10.5.0/3". Errors: kInvalid.
Result<TimeZone> parse_time_zone(std::string_view text);

}  // namespace es
