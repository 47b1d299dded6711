#include "core/model/time_zone.h"

#include <algorithm>
#include <limits>
#include <vector>

#include "core/base/ascii.h"
#include "core/base/closest_match.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/gregorian.h"
#include "core/model/time_zone_names.h"

namespace es {

namespace {

// Reads a TZ rule from left to right. After the first fault, the values mean nothing.
class TzReader {
 public:
  explicit TzReader(std::string_view text) : rest_(text) {}

  std::optional<TimeZone> read() {
    TimeZone zone;
    skip_abbreviation();
    zone.offset_s = -time_s(24);
    if (!rest_.empty()) {
      skip_abbreviation();
      const int64_t offset_s = rest_.starts_with(',') ? zone.offset_s + 3'600 : -time_s(24);
      zone.summer = TimeZone::SummerTime{offset_s, transition(), transition()};
      require(zone.summer->start.month != zone.summer->end.month);
    }
    return is_valid_ && rest_.empty() ? std::optional(zone) : std::nullopt;
  }

 private:
  void require(bool condition) { is_valid_ = is_valid_ && condition; }

  bool take(char c) {
    if (!rest_.starts_with(c)) return false;
    rest_.remove_prefix(1);
    return true;
  }

  void skip_abbreviation() {
    const bool is_quoted = take('<');
    const auto belongs = [&](char c) {
      return is_quoted ? is_alphanumeric(c) || c == '+' || c == '-'
                       : lower(c) >= 'a' && lower(c) <= 'z';
    };
    size_t size = 0;
    while (size < rest_.size() && belongs(rest_[size])) ++size;
    rest_.remove_prefix(size);
    require(size >= 3 && (!is_quoted || take('>')));
  }

  unsigned number(unsigned min, unsigned max) {
    unsigned value = 0;
    size_t size = 0;
    for (; size < 3 && size < rest_.size() && rest_[size] >= '0' && rest_[size] <= '9'; ++size)
      value = value * 10 + static_cast<unsigned>(rest_[size] - '0');
    rest_.remove_prefix(size);
    require(size > 0 && value >= min && value <= max);
    return value;
  }

  int64_t time_s(unsigned max_hours) {
    const bool is_negative = !take('+') && take('-');
    int64_t total_s = int64_t{number(0, max_hours)} * 3'600;
    if (take(':')) total_s += int64_t{number(0, 59)} * 60;
    if (take(':')) total_s += number(0, 59);
    return is_negative ? -total_s : total_s;
  }

  TimeZone::Transition transition() {
    TimeZone::Transition out;
    require(take(',') && take('M'));
    out.month = number(1, 12);
    require(take('.'));
    out.week = number(1, 5);
    require(take('.'));
    out.weekday = number(0, 6);
    out.time_s = take('/') ? time_s(167) : 7'200;
    return out;
  }

  std::string_view rest_;
  bool is_valid_ = true;
};

// Returns the local time of the transition in this year.
int64_t transition_time_s(const TimeZone::Transition& transition, int64_t year) {
  const int64_t first = first_day_of(year, transition.month);
  int64_t day = first + (int64_t{transition.weekday} + 7 - weekday_of_day(first)) % 7 +
                (int64_t{transition.week} - 1) * 7;
  if (day >= first_day_of(year, transition.month + 1)) day -= 7;
  return day * kSecondsPerDay + transition.time_s;
}

}  // namespace

TimeZone::Period TimeZone::period_at(int64_t at_s) const {
  Period period{std::numeric_limits<int32_t>::min(), std::numeric_limits<int64_t>::max(), offset_s,
                offset_s};
  if (!summer) return period;
  const int64_t this_year = date_of_day(at_s / kSecondsPerDay).year;
  const auto consider = [&](int64_t local_s, int64_t before_s, int64_t after_s) {
    const int64_t time_s = local_s - before_s;
    if (time_s > at_s)
      period.end_s = std::min(period.end_s, time_s);
    else if (time_s > period.begin_s)
      period = {time_s, period.end_s, after_s, before_s};
  };
  for (int64_t year = this_year - 1; year <= this_year + 1; ++year) {
    consider(transition_time_s(summer->start, year), offset_s, summer->offset_s);
    consider(transition_time_s(summer->end, year), summer->offset_s, offset_s);
  }
  return period;
}

Result<TimeZone> parse_time_zone(std::string_view text) {
  std::string_view rule;
  std::vector<std::string_view> names;
  for (const std::string_view word : split_nonempty(kTimeZoneNames, ' ')) {
    if (word.starts_with('='))
      rule = word.substr(1);
    else if (word == text)
      return TzReader(rule).read().value_or(TimeZone{});
    else
      names.emplace_back(word);
  }
  // As a rule, "UTC+2" is two hours behind UTC, which few who write it mean.
  const bool is_ambiguous = lowered(text).starts_with("utc") || lowered(text).starts_with("gmt");
  if (const auto zone = TzReader(text).read(); zone && (zone->summer || !is_ambiguous))
    return *zone;
  const auto suggestion = closest_match(shortened(text), {names.begin(), names.end()});
  return invalid("unknown time zone \"" + shortened(text) + "\"; " +
                 (suggestion ? "did you mean " + *suggestion + "?"
                             : "use a name such as Europe/Berlin, or a POSIX TZ rule such as "
                               "CET-1CEST,M3.5.0,M10.5.0/3"));
}

}  // namespace es
