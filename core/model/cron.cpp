#include "core/model/cron.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "core/base/amount.h"
#include "core/base/ascii.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/gregorian.h"

namespace es {

namespace {

constexpr int64_t kCronEndDay = 84'006;  // 2200-01-01; WallTime ends in 2262

struct CronField {
  const char* name;
  uint64_t Cron::* values;
  uint64_t min;
  uint64_t max;
  std::string_view words = {};  // three letters for each value, from `min`
};

constexpr std::array kCronFields{
    CronField{"minute", &Cron::minutes, 0, 59}, CronField{"hour", &Cron::hours, 0, 23},
    CronField{"day of the month", &Cron::days, 1, 31},
    CronField{"month", &Cron::months, 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
    CronField{"day of the week", &Cron::weekdays, 0, 7, "sunmontuewedthufrisat"}};

constexpr std::pair<std::string_view, std::string_view> kCronNicknames[] = {
    {"@hourly", "0 * * * *"},  {"@daily", "0 0 * * *"},   {"@midnight", "0 0 * * *"},
    {"@weekly", "0 0 * * 0"},  {"@monthly", "0 0 1 * *"}, {"@yearly", "0 0 1 1 *"},
    {"@annually", "0 0 1 1 *"}};

bool has_bit(uint64_t bits, int64_t number) { return (bits >> number & 1) != 0; }

// Returns a number above `field.max` for a wrong text.
uint64_t cron_value(const CronField& field, std::string_view text) {
  for (size_t i = 0; i < field.words.size(); i += 3) {
    if (equal_ignoring_case(field.words.substr(i, 3), text)) return field.min + i / 3;
  }
  return parse_count(text).value_or(field.max + 1);
}

Result<uint64_t> parse_cron_field(const CronField& field, std::string_view text) {
  const Error error =
      invalid("the " + std::string(field.name) + " \"" + shortened(text) + "\" is not valid; use " +
              std::to_string(field.min) + " to " + std::to_string(field.max) +
              ", *, a list (1,3), a range (1-3) or a step (*/2)");
  if (text.starts_with(',') || text.ends_with(',') || text.find(",,") != text.npos) return error;
  uint64_t bits = 0;
  for (const std::string_view item : split_nonempty(text, ',')) {
    const auto [range, step_text] = cut_at(item, '/');
    const auto [from, to] = cut_at(range, '-');
    const bool has_step = range.size() < item.size();
    const uint64_t step = has_step ? parse_count(step_text).value_or(0) : 1;
    const uint64_t first = range == "*" ? field.min : cron_value(field, from);
    uint64_t last = range == "*" || has_step ? field.max : first;
    if (from.size() < range.size()) last = cron_value(field, to);
    if (field.values == &Cron::weekdays && first > 0 && last == 0) last = 7;  // "fri-sun"
    if (first < field.min || first > last || last > field.max || step == 0 || step > field.max + 1)
      return error;
    for (uint64_t value = first; value <= last; value += step) bits |= uint64_t{1} << value;
  }
  return bits;
}

bool matches_day(const Cron& cron, int64_t day) {
  const GregorianDate date = date_of_day(day);
  const bool in_month = has_bit(cron.days, date.day);
  const bool in_week = has_bit(cron.weekdays, weekday_of_day(day));
  return has_bit(cron.months, date.month) &&
         (cron.matches_either_day ? in_month || in_week : in_month && in_week);
}

// Returns the first match in from_s..end_s-1. All three are local times.
std::optional<int64_t> first_match_s(const Cron& cron, int64_t from_s, int64_t end_s) {
  for (int64_t day = from_s / kSecondsPerDay - 1; day * kSecondsPerDay < end_s; ++day) {
    if (!matches_day(cron, day)) continue;
    const int64_t midnight_s = day * kSecondsPerDay;
    for (int64_t minute = std::max<int64_t>(from_s - midnight_s + 59, 0) / 60; minute < 24 * 60;
         ++minute) {
      if (!has_bit(cron.hours, minute / 60) || !has_bit(cron.minutes, minute % 60)) continue;
      const int64_t match_s = midnight_s + minute * 60;
      return match_s < end_s ? std::optional(match_s) : std::nullopt;
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<int64_t> Cron::next_s(int64_t after_s, const TimeZone& zone) const {
  constexpr int64_t kEndS = kCronEndDay * kSecondsPerDay;
  for (int64_t at_s = after_s + 1; at_s < kEndS;) {
    const TimeZone::Period period = zone.period_at(at_s);
    const int64_t end_s = std::min(period.end_s, kEndS);
    int64_t from_s = at_s + period.offset_s;
    // Going on from where the previous period ended includes skipped times, and omits repeated ones.
    const int64_t previous_end_s = period.begin_s + period.previous_offset_s;
    if (is_fixed_time && (at_s == period.begin_s || previous_end_s > from_s))
      from_s = previous_end_s;
    if (const auto match_s = first_match_s(*this, from_s, end_s + period.offset_s))
      return std::max(*match_s - period.offset_s, period.begin_s);
    at_s = end_s;
  }
  return std::nullopt;
}

Result<Cron> parse_cron(std::string_view text) {
  std::string spaced(trimmed(text));
  std::ranges::replace(spaced, '\t', ' ');
  for (const auto& [nickname, meaning] : kCronNicknames) {
    if (spaced == nickname) spaced = meaning;
  }
  const std::vector<std::string_view> words = split_nonempty(spaced, ' ');
  if (words.size() != kCronFields.size()) {
    return invalid(
        "a schedule has five fields (minute, hour, day of the month, month, day of the week), as "
        "in \"0 3 * * *\", or is @hourly, @daily, @weekly, @monthly or @yearly");
  }
  Cron cron;
  for (size_t i = 0; i < words.size(); ++i) {
    ES_TRY(cron.*kCronFields[i].values, parse_cron_field(kCronFields[i], words[i]));
  }
  cron.weekdays = (cron.weekdays | cron.weekdays >> 7) & 0x7f;  // 7 is Sunday, too
  cron.is_fixed_time = !words[0].starts_with('*') && !words[1].starts_with('*');
  cron.matches_either_day = !words[2].starts_with('*') && !words[4].starts_with('*');
  if (!cron.next_s(0, {})) return invalid("none of these months has such a day; choose another");
  return cron;
}

}  // namespace es
