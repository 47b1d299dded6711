#include "core/model/job_schedule.h"

#include "core/base/text.h"
#include "core/model/time_zone_names.h"
#include "doctest.h"

namespace es {

namespace {

TEST_CASE("due times follow the calendar and summer time") {
  constexpr int64_t kSpring = 1'806'195'600;  // 2027-03-28 01:00 UTC, a Sunday
  constexpr int64_t kAutumn = 1'824'944'400;  // 2027-10-31 01:00 UTC
  struct Case {
    const char* cron;
    const char* zone;
    int64_t after_s;
    int64_t wait_min;
  };
  constexpr Case kCases[] = {
      {"30 2 * * *", "Europe/Berlin", kSpring - 60, 1},           // skipped: at the transition
      {"30 2 * * *", "Europe/Berlin", kSpring, 23 * 60 + 30},     // and only once
      {"30 2 * * *", "Europe/Berlin", kAutumn - 1'800, 25 * 60},  // repeated: only once
      {"30 * * * *", "Europe/Berlin", kAutumn - 1'800, 60},
      {"30 2 * * *", "CET-1CEST,M3.5.0,M10.5.0/3", kSpring - 60, 1},
      {"@daily", "Asia/Kolkata", kSpring, 17 * 60 + 30},
      {"0 1 15 * mon", "UTC", kSpring, 24 * 60},  // either day
      {"0 2 * * 7", "UTC", kSpring, 60}};
  for (const Case& one : kCases) {
    CAPTURE(one.cron);
    const auto cron = parse_cron(one.cron);
    const auto zone = parse_time_zone(one.zone);
    REQUIRE((cron.ok() && zone.ok()));
    const JobSchedule schedule{{*cron}, *zone};
    const WallTime after{seconds(one.after_s).ns};
    const WallTime due = after + minutes(one.wait_min);
    CHECK((schedule.next(after) == due));
    CHECK((schedule.latest(due + seconds(59)) == due));
  }
}

TEST_CASE("wrong schedules and time zones are refused") {
  for (const char* text : {"", "* * * *", "0 0 3 * * *", "60 * * * *", "*/0 * * * *", "5-1 * * * *",
                           "1, * * * *", "0 0 30 2 *", "@reboot"})
    CHECK_FALSE(check_schedule_label(kScheduleLabel, text).ok());
  for (const char* text : {"", "Europe/Berln", "UTC+2", "CET-1CEST", "CET-1CEST,M13.5.0,M10.5.0"})
    CHECK_FALSE(check_schedule_label(kScheduleTimeZoneLabel, text).ok());
}

TEST_CASE("each rule in the table of time zones can be parsed") {
  for (const std::string_view word : split_nonempty(kTimeZoneNames, ' ')) {
    if (word.starts_with('=') && word != "=UTC0") CHECK(parse_time_zone(word.substr(1)).ok());
  }
}

}  // namespace

}  // namespace es
