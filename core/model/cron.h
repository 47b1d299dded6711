#pragma once
// Cron: a time specification of crontab(5), with five fields. Times are seconds since 1970 UTC.

#include <cstdint>
#include <optional>
#include <string_view>

#include "core/base/result.h"
#include "core/model/time_zone.h"

namespace es {

// In each field, bit N is set if the value N matches.
struct Cron {
  uint64_t minutes = 0;
  uint64_t hours = 0;
  uint64_t days = 0;
  uint64_t months = 0;
  uint64_t weekdays = 0;            // 0: Sunday
  bool matches_either_day = false;  // neither field of days begins with '*'
  bool is_fixed_time = false;       // neither the minute nor the hour begins with '*'

  // Returns the first matching time after `after_s`; nothing if it is after the year 2199. As in
  // Vixie cron, a fixed time that summer time skips matches at the transition, and one that is
  // repeated matches only the first time. Pre: `after_s` is in the years 1960..2300.
  std::optional<int64_t> next_s(int64_t after_s, const TimeZone& zone) const;
  bool operator==(const Cron&) const = default;
};

// Parses "0 3 * * mon-fri" or "@daily". Errors: kInvalid, also for a date that does not exist.
Result<Cron> parse_cron(std::string_view text);

}  // namespace es
