#include "services/shared/json/time_text.h"

#include <array>
#include <cstdio>

#include "core/base/text.h"
#include "core/model/gregorian.h"

namespace es::json {

namespace {

constexpr int64_t kNsPerSecond = 1'000'000'000;
// The last whole second of an int64 of nanoseconds, less one
constexpr int64_t kMaxSeconds = 9'223'372'035;
constexpr std::string_view kGoZero = "0001-01-01T00:00:00Z";

int64_t days_from_date(GregorianDate date) {
  return first_day_of(date.year, date.month) + date.day - 1;
}

bool is_real_date(GregorianDate date) {
  return date.year >= 1970 && date.year <= 2261 && date.month >= 1 && date.month <= 12 &&
         date.day >= 1 && days_from_date(date) < first_day_of(date.year, date.month + 1);
}

// Reads a text from its front. After a mismatch, ok() stays false.
class Scanner {
 public:
  explicit Scanner(std::string_view text) : rest_(text) {}

  int64_t digits(size_t count) {
    const auto value = whole_number<uint32_t>(rest_.substr(0, count));
    if (!value || rest_.size() < count) return fail();
    rest_.remove_prefix(count);
    return *value;
  }

  bool take(char c) {
    if (rest_.empty() || rest_[0] != c) return false;
    rest_.remove_prefix(1);
    return true;
  }

  void expect(char c) {
    if (!take(c)) fail();
  }

  // Reads the digits after the point as nanoseconds, and drops digits after the ninth.
  int64_t fraction() {
    int64_t ns = 0;
    int64_t scale = kNsPerSecond;
    size_t count = 0;
    for (; count < rest_.size() && rest_[count] >= '0' && rest_[count] <= '9'; ++count) {
      scale /= 10;
      ns += scale * (rest_[count] - '0');
    }
    if (count == 0) fail();
    rest_.remove_prefix(count);
    return ns;
  }

  bool ok() const { return ok_; }
  bool done() const { return ok_ && rest_.empty(); }

 private:
  int64_t fail() {
    ok_ = false;
    return 0;
  }

  std::string_view rest_;
  bool ok_ = true;
};

int64_t scan_offset_seconds(Scanner& in) {
  if (in.take('Z') || in.take('z')) return 0;
  const int64_t sign = in.take('-') ? -1 : 1;
  if (sign == 1) in.expect('+');
  const int64_t hours_part = in.digits(2);
  in.expect(':');
  return sign * (hours_part * 3600 + in.digits(2) * 60);
}

}  // namespace

std::string rfc3339(WallTime time) {
  if (time.ns <= 0) return std::string(kGoZero);
  const int64_t whole = time.ns / kNsPerSecond;
  const GregorianDate date = date_of_day(whole / 86'400);
  const int64_t second = whole % 86'400;
  std::array<char, 64> text{};
  int length =
      std::snprintf(text.data(), text.size(), "%04lld-%02lld-%02lldT%02lld:%02lld:%02lld.%09lld",
                    static_cast<long long>(date.year), static_cast<long long>(date.month),
                    static_cast<long long>(date.day), static_cast<long long>(second / 3600),
                    static_cast<long long>(second / 60 % 60), static_cast<long long>(second % 60),
                    static_cast<long long>(time.ns % kNsPerSecond));
  while (text[static_cast<size_t>(length - 1)] == '0') --length;
  if (text[static_cast<size_t>(length - 1)] == '.') --length;
  return std::string(text.data(), static_cast<size_t>(length)) + "Z";
}

Result<WallTime> parse_rfc3339(std::string_view text) {
  if (text == kGoZero) return WallTime{};
  Scanner in(text);
  GregorianDate date;
  date.year = in.digits(4);
  in.expect('-');
  date.month = in.digits(2);
  in.expect('-');
  date.day = in.digits(2);
  if (!in.take('t')) in.expect('T');
  const int64_t hour = in.digits(2);
  in.expect(':');
  const int64_t minute = in.digits(2);
  in.expect(':');
  const int64_t second = in.digits(2);
  const int64_t ns = in.take('.') ? in.fraction() : 0;
  const int64_t offset = scan_offset_seconds(in);
  if (!in.done() || !is_real_date(date) || hour > 23 || minute > 59 || second > 59)
    return invalid("expected a time such as 2026-11-20T04:41:04.5Z");
  const int64_t total = days_from_date(date) * 86'400 + hour * 3600 + minute * 60 + second - offset;
  return WallTime{total * kNsPerSecond + ns};
}

Result<WallTime> parse_timestamp(std::string_view text) {
  const size_t digit_count = text.find_first_not_of("0123456789");
  const std::string_view whole = text.substr(0, digit_count);
  const bool is_seconds =
      !whole.empty() && (digit_count == std::string_view::npos || text[digit_count] == '.');
  if (!is_seconds) return parse_rfc3339(text);
  const int64_t value = whole_number<int64_t>(whole).value_or(kMaxSeconds + 1);
  if (value > kMaxSeconds) return invalid("the time is out of range");
  int64_t ns = 0;
  if (digit_count != std::string_view::npos) {
    Scanner in(text.substr(digit_count + 1));
    ns = in.fraction();
    if (!in.done()) return invalid("expected a time such as 1763613664.5");
  }
  return WallTime{value * kNsPerSecond + ns};
}

std::string human_duration(Duration duration) {
  const int64_t seconds = duration.ns / kNsPerSecond;
  const int64_t minutes = seconds / 60;
  const int64_t hours = (minutes + 30) / 60;
  const auto counted = [](int64_t count, const char* unit) {
    return std::to_string(count) + " " + unit;
  };
  if (seconds < 1) return "Less than a second";
  if (seconds == 1) return "1 second";
  if (seconds < 60) return counted(seconds, "seconds");
  if (minutes == 1) return "About a minute";
  if (minutes < 60) return counted(minutes, "minutes");
  if (hours == 1) return "About an hour";
  if (hours < 48) return counted(hours, "hours");
  if (hours < 24 * 7 * 2) return counted(hours / 24, "days");
  if (hours < 24 * 30 * 2) return counted(hours / 24 / 7, "weeks");
  if (hours < 24 * 365 * 2) return counted(hours / 24 / 30, "months");
  return counted(hours / 24 / 365, "years");
}

}  // namespace es::json
