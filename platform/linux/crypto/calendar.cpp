#include "platform/linux/crypto/calendar.h"

#include <algorithm>
#include <cstdio>

#include "core/model/gregorian.h"

namespace es::crypto {

namespace {

constexpr int64_t kNanosecondsPerSecond = 1'000'000'000;
constexpr int kMaxYear = 2200;  // the nanoseconds of WallTime reach 2262

}  // namespace

WallTime to_wall_time(const CalendarTime& time) {
  if (time.year < 1970) return WallTime{0};
  const int64_t days = first_day_of(std::min(time.year, kMaxYear), time.month) + time.day - 1;
  return WallTime{(((days * 24 + time.hour) * 60 + time.minute) * 60 + time.second) *
                  kNanosecondsPerSecond};
}

std::string to_digits(WallTime time) {
  const int64_t last = to_wall_time({kMaxYear, 12, 31, 23, 59, 59}).ns;
  const int64_t total = std::clamp<int64_t>(time.ns, 0, last) / kNanosecondsPerSecond;
  const GregorianDate date = date_of_day(total / 86'400);
  const auto second = static_cast<int>(total % 86'400);
  char text[80];
  std::snprintf(text, sizeof text, "%08d%02d%02d%02d",
                static_cast<int>((date.year * 100 + date.month) * 100 + date.day), second / 3600,
                second / 60 % 60, second % 60);
  return text;
}

}  // namespace es::crypto
