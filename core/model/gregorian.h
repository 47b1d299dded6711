#pragma once
// The Gregorian calendar, from the year 1. Day 0 is 1970-01-01.

#include <cstdint>

namespace es {

struct GregorianDate {
  int64_t year = 1970;
  int64_t month = 1;  // 1..12
  int64_t day = 1;    // 1..31
};

// Returns the first day of the month. The month 13 is January of the next year.
constexpr int64_t first_day_of(int64_t year, int64_t month) {
  // In years that begin in March, the leap day comes last, and any five months have 153 days.
  const int64_t years = month <= 2 ? year - 1 : year;
  const int64_t months = (month + 9) % 12;
  return years * 365 + years / 4 - years / 100 + years / 400 + (153 * months + 2) / 5 - 719'468;
}

constexpr GregorianDate date_of_day(int64_t day) {
  int64_t year = 1971 + day / 365;
  while (first_day_of(year, 1) > day) --year;
  int64_t month = 1 + (day - first_day_of(year, 1)) / 31;
  if (first_day_of(year, month + 1) <= day) ++month;
  return {year, month, day - first_day_of(year, month) + 1};
}

// 0: Sunday
constexpr int64_t weekday_of_day(int64_t day) { return (day % 7 + 11) % 7; }

}  // namespace es
