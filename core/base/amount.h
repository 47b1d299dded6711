#pragma once
// Parses numbers, sizes and durations such as "0.25", "512m" and "1m30s", exactly and without
// floating point.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/result.h"
#include "core/base/time.h"

namespace es {

struct Decimal {
  int64_t whole = 0;
  int64_t fraction = 0;   // in units of 1/scale
  int64_t scale = 1;      // 10^digits
  std::string_view rest;  // the text after the number
};

// Reads digits with an optional fraction. Returns nothing for other texts, and for numbers out of
// range.
std::optional<Decimal> read_decimal(std::string_view text, size_t max_fraction_digits);

// Reads a numeric user or group ID, 0..2^32-2; an empty text is 0. Returns nothing for any other
// text.
std::optional<uint32_t> read_owner_id(std::string_view text);

// Returns number * factor, rounded down, or nothing if that is above 2^63-1.
std::optional<int64_t> multiply(const Decimal& number, int64_t factor);

// Parses a size in bytes, such as "512m", "1GiB", "1.5g", "4096": powers of 1024, at most 6 digits
// after the point, rounded down to a byte. Errors: kInvalid. The message describes a correct value.
Result<int64_t> parse_size(std::string_view text);

// Parses a non-negative duration in the notation of Go's time.ParseDuration: "10s", "1m30s",
// "1.5h", "0". Errors: kInvalid.
Result<Duration> parse_duration(std::string_view text);

// Parses a number of CPUs with at most 9 digits after the point: "0.25" is 250,000,000 nano-CPUs.
// Errors: kInvalid.
Result<int64_t> parse_cpus(std::string_view text);

// Both parse a decimal integer; a count is not negative. Errors: kInvalid.
Result<uint64_t> parse_count(std::string_view text);
Result<int64_t> parse_integer(std::string_view text);

// Formats a size with powers of 1000 and 3 digits, as Docker does for images: "4.27MB".
std::string human_size(uint64_t size_bytes);
// Formats a size with powers of 1024, as Docker does for memory: "512MiB".
std::string human_memory(uint64_t size_bytes);
// "48.3 °C"
std::string celsius_text(int64_t millicelsius);

}  // namespace es
