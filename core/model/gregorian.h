#pragma once
// The Gregorian calendar, for days as numbers, up to the year 32767. Day 0 is 1970-01-01.

#include <chrono>
#include <cstdint>

namespace es {

struct GregorianDate {
  int64_t year = 1970;
  int64_t month = 1;  // 1..12
  int64_t day = 1;    // 1..31
};

// Returns the first day of the month. The month 13 is January of the next year.
constexpr int64_t first_day_of(int64_t year, int64_t month) {
  const auto first = std::chrono::year(static_cast<int>(year)) / std::chrono::January / 1;
  return std::chrono::sys_days(first + std::chrono::months(month - 1)).time_since_epoch().count();
}

constexpr GregorianDate date_of_day(int64_t day) {
  const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(day))};
  return {int{date.year()}, unsigned{date.month()}, unsigned{date.day()}};
}

// 0: Sunday
constexpr int64_t weekday_of_day(int64_t day) {
  return std::chrono::weekday(std::chrono::sys_days(std::chrono::days(day))).c_encoding();
}

}  // namespace es
