#include "core/base/amount.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdio>
#include <cstdlib>

#include "core/base/ascii.h"
#include "core/base/text.h"

namespace es {

namespace {

template <class Number>
Result<Number> parse_decimal_integer(std::string_view text, const char* expected) {
  if (const auto number = whole_number<Number>(text)) return *number;
  return invalid(expected);
}

std::string scaled(uint64_t size_bytes, double base, const char* format,
                   const std::array<const char*, 6>& units) {
  double value = static_cast<double>(size_bytes);
  size_t unit = 0;
  // If a value would be rounded up to the base, use the next unit.
  while (value >= base - 0.5 && unit + 1 < units.size()) {
    value /= base;
    ++unit;
  }
  std::array<char, 64> buffer{};
  std::snprintf(buffer.data(), buffer.size(), format, value, units[unit]);
  return buffer.data();
}

}  // namespace

std::optional<Decimal> read_decimal(std::string_view text, size_t max_fraction_digits) {
  Decimal number;
  const auto [end, code] = std::from_chars(text.data(), text.data() + text.size(), number.whole);
  if (code != std::errc() || number.whole < 0 || text.starts_with('-')) return std::nullopt;
  number.rest = text.substr(static_cast<size_t>(end - text.data()));
  if (!number.rest.starts_with('.')) return number;
  number.rest.remove_prefix(1);
  size_t digits = 0;
  for (; !number.rest.empty() && number.rest[0] >= '0' && number.rest[0] <= '9';
       number.rest.remove_prefix(1)) {
    if (++digits > max_fraction_digits) return std::nullopt;
    number.fraction = number.fraction * 10 + (number.rest[0] - '0');
    number.scale *= 10;
  }
  return digits == 0 ? std::nullopt : std::optional(number);
}

std::optional<uint32_t> read_owner_id(std::string_view text) {
  if (text.empty()) return 0;
  const auto number = read_decimal(text, 0);
  if (!number || !number->rest.empty() || number->whole >= UINT32_MAX) return std::nullopt;
  return static_cast<uint32_t>(number->whole);
}

std::optional<int64_t> multiply(const Decimal& number, int64_t factor) {
  int64_t whole = 0;
  int64_t part = 0;
  int64_t sum = 0;
  if (__builtin_mul_overflow(number.whole, factor, &whole)) return std::nullopt;
  if (__builtin_mul_overflow(number.fraction, factor, &part)) return std::nullopt;
  if (__builtin_add_overflow(whole, part / number.scale, &sum)) return std::nullopt;
  return sum;
}

Result<int64_t> parse_size(std::string_view text) {
  struct Unit {
    std::string_view name;
    int64_t factor;
  };
  constexpr std::array kUnits{Unit{"b", 1}, Unit{"k", 1LL << 10}, Unit{"m", 1LL << 20},
                              Unit{"g", 1LL << 30}, Unit{"t", 1LL << 40}};
  const Error error = invalid("must be a size such as 4096, 512m or 1.5GiB");
  const auto number = read_decimal(text, 6);
  if (!number) return error;
  std::string unit = lowered(number->rest);
  if (unit.starts_with(' ')) unit.erase(0, 1);
  if (unit.size() == 3 && unit.ends_with("ib")) unit.resize(1);
  if (unit.size() == 2 && unit.ends_with('b')) unit.resize(1);
  if (unit.empty()) unit = "b";
  for (const Unit& one : kUnits) {
    if (one.name != unit) continue;
    const auto size_bytes = multiply(*number, one.factor);
    return size_bytes ? Result<int64_t>(*size_bytes) : error;
  }
  return error;
}

Result<Duration> parse_duration(std::string_view text) {
  struct Unit {
    std::string_view name;
    int64_t factor;
  };
  constexpr std::array kUnits{Unit{"ns", 1},
                              Unit{"us", 1'000},
                              Unit{"µs", 1'000},
                              Unit{"ms", 1'000'000},
                              Unit{"s", 1'000'000'000},
                              Unit{"m", 60'000'000'000},
                              Unit{"h", 3'600'000'000'000}};
  const Error error =
      invalid("must be a duration such as 10s or 1m30s (units: ns, us, ms, s, m, h)");
  if (text == "0") return Duration{};
  if (text.empty()) return error;
  Duration sum;
  while (!text.empty()) {
    const auto number = read_decimal(text, 6);
    if (!number) return error;
    const std::string_view unit = number->rest.substr(0, number->rest.find_first_of(".0123456789"));
    const auto* const found = std::ranges::find(kUnits, unit, &Unit::name);
    if (found == kUnits.end()) return error;
    const auto ns = multiply(*number, found->factor);
    if (!ns || __builtin_add_overflow(sum.ns, *ns, &sum.ns)) return error;
    text = number->rest.substr(unit.size());
  }
  return sum;
}

Result<int64_t> parse_cpus(std::string_view text) {
  const std::string padded = text.starts_with('.') ? "0" + std::string(text) : std::string(text);
  const auto number = read_decimal(padded, 9);
  const auto nano =
      number && number->rest.empty() ? multiply(*number, 1'000'000'000) : std::nullopt;
  if (!nano) return invalid("must be a number with at most 9 decimal places, for example 0.25");
  return *nano;
}

Result<uint64_t> parse_count(std::string_view text) {
  return parse_decimal_integer<uint64_t>(text, "must be a whole number, 0 or more");
}

Result<int64_t> parse_integer(std::string_view text) {
  return parse_decimal_integer<int64_t>(text, "must be a whole number");
}

std::string human_size(uint64_t size_bytes) {
  return scaled(size_bytes, 1000, "%.3g%s", {"B", "kB", "MB", "GB", "TB", "PB"});
}

std::string human_memory(uint64_t size_bytes) {
  return scaled(size_bytes, 1024, "%.4g%s", {"B", "KiB", "MiB", "GiB", "TiB", "PiB"});
}

std::string celsius_text(int64_t millicelsius) {
  const int64_t tenths = std::llabs(millicelsius / 100);
  return (millicelsius < 0 ? "-" : "") + std::to_string(tenths / 10) + "." +
         std::to_string(tenths % 10) + " °C";
}

}  // namespace es
