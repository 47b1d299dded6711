#pragma once
// UpdateWindow: the hours of each day in which the timer may begin an update (bundle-window).

#include <cstdint>
#include <string_view>

#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/time_zone.h"

namespace es {

struct UpdateWindow {
  // After local midnight. The end is not included; if it is the smaller one, it is on the next day.
  int64_t begin_s = 0;
  int64_t end_s = 0;
  TimeZone zone = {};

  // Parses "22:00-04:00" (UTC), "22-4" or "22:00-04:00 Europe/Berlin". Errors: kInvalid, also for a
  // window that the timer could miss.
  static Result<UpdateWindow> parse(std::string_view text);

  // Errors: kUnavailable if `now` is from a clock that has not been set.
  Result<bool> contains(WallTime now) const;
};

}  // namespace es
