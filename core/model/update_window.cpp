#include "core/model/update_window.h"

#include "core/base/text.h"
#include "core/model/job_schedule.h"

namespace es {

namespace {

// Must stay above the longest pause of edgeswarm-update.timer, which is 21 minutes.
constexpr int64_t kMinWindowSeconds = 30 * 60;

std::optional<int64_t> parse_time_of_day_s(std::string_view text) {
  const auto [hour_text, minute_text] = cut_at(text, ':');
  const int64_t hour = whole_number<uint8_t>(hour_text).value_or(99);
  const int64_t minute = hour_text == text ? 0 : whole_number<uint8_t>(minute_text).value_or(99);
  const int64_t time_s = hour * 3600 + minute * 60;
  return minute < 60 && time_s <= kSecondsPerDay ? std::optional(time_s) : std::nullopt;
}

int64_t seconds_until(int64_t from_s, int64_t to_s) {
  return ((to_s - from_s) % kSecondsPerDay + kSecondsPerDay) % kSecondsPerDay;
}

}  // namespace

Result<UpdateWindow> UpdateWindow::parse(std::string_view text) {
  const auto [hours, zone_text] = cut_at(text, ' ');
  const auto begin = parse_time_of_day_s(cut_at(hours, '-').first);
  const auto end = parse_time_of_day_s(cut_at(hours, '-').second);
  if (!begin || !end) return invalid("must be like 22:00-04:00, or 22:00-04:00 Europe/Berlin");
  if (seconds_until(*begin, *end) < kMinWindowSeconds)
    return invalid("must be at least 30 minutes long, and less than a day");
  UpdateWindow window{*begin, *end};
  if (zone_text.empty()) return window;
  ES_TRY(window.zone, parse_time_zone(trimmed(zone_text)));
  return window;
}

Result<bool> UpdateWindow::contains(WallTime now) const {
  if (now < kMinScheduleTime)
    return unavailable("the clock is not set, so the hours of bundle-window are unknown");
  const int64_t now_s = now.ns / seconds(1).ns;
  return seconds_until(begin_s, now_s + zone.period_at(now_s).offset_s) <
         seconds_until(begin_s, end_s);
}

}  // namespace es
