#include "core/model/update_window.h"

#include "doctest/doctest.h"

namespace es::update_window_test {
namespace {

constexpr int64_t kWinterDayS = 1'768'435'200;  // 2026-01-15 00:00 UTC
constexpr int64_t kSummerDayS = 1'784'073'600;  // 2026-07-15 00:00 UTC

TEST_CASE("a window has its beginning, but not its end, also across midnight") {
  struct Case {
    const char* window;
    int64_t day_s;
    int64_t minute;  // of that day, in UTC
    bool is_inside;
  };
  for (const Case& one :
       {Case{"02:30-04:00", kWinterDayS, 149, false}, Case{"02:30-04:00", kWinterDayS, 150, true},
        Case{"02:30-04:00", kWinterDayS, 239, true}, Case{"02:30-04:00", kWinterDayS, 240, false},
        Case{"22-4", kWinterDayS, 22 * 60 - 1, false}, Case{"22-4", kWinterDayS, 22 * 60, true},
        Case{"22-4", kWinterDayS, 0, true}, Case{"22-4", kWinterDayS, 4 * 60, false},
        Case{"23-24", kWinterDayS, 24 * 60 - 1, true}, Case{"23-24", kWinterDayS, 0, false},
        Case{"0-1 Europe/Berlin", kWinterDayS, 23 * 60, true},
        Case{"0-1 Europe/Berlin", kSummerDayS, 23 * 60, false},
        Case{"0-1 Europe/Berlin", kSummerDayS, 22 * 60, true},
        Case{"22-4 America/New_York", kWinterDayS, 8 * 60, true}}) {
    CAPTURE(one.window);
    CAPTURE(one.minute);
    const WallTime now{seconds(one.day_s + one.minute * 60).ns};
    CHECK(UpdateWindow::parse(one.window).value().contains(now).value() == one.is_inside);
  }
}

TEST_CASE("a clock that is not set is in no window") {
  CHECK(UpdateWindow::parse("0-4").value().contains(WallTime{minutes(5).ns}).error().code ==
        Errc::kUnavailable);
}

TEST_CASE("a window that is malformed, or that the timer could miss, is refused") {
  for (const char* text : {"", "22", "22-", "25-4", "24:30-4", "2:60-4", "2:-4", "-1-4", "2-2",
                           "0-24", "2:00-2:29", "23:50-0:10", "2-4 Nowhere/Town", "2 - 4"}) {
    CAPTURE(text);
    CHECK(!UpdateWindow::parse(text).ok());
  }
}

}  // namespace
}  // namespace es::update_window_test
