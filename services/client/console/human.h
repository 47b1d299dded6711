#pragma once
// Formats numbers, times and text in human-readable form, as Docker does.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/amount.h"
#include "core/base/time.h"
#include "core/base/utf8.h"
#include "services/shared/json/time_text.h"

namespace es::client {

using json::human_duration;
// "5 seconds ago", or "before the clock was set" for a time before 2026: no cluster is that old,
// but a board whose clock is not set yet reports such times.
std::string human_age(WallTime at, WallTime now);
// "1m30s", as Go prints a duration.
std::string go_duration(Duration duration);
// "0.25", without rounding.
std::string cpu_text(int64_t cpu_nano);

// Returns the first 12 characters of an ID, without "sha256:".
std::string short_id(std::string_view id);
// Returns the number of UTF-8 code points.
size_t text_width(std::string_view text);
// Returns at most `width` characters. A shortened text ends with "…".
std::string ellipsis(std::string_view text, size_t width);
// Splits text at spaces into lines of at most `width` characters. A longer word gets a line of its
// own. Returns at least one line.
std::vector<std::string> wrap(std::string_view text, size_t width);
// Natural sort order: "web.2" before "web.10".
bool natural_less(std::string_view a, std::string_view b);
// "running" -> "Running".
std::string capitalized(std::string_view text);

// 0.314 is "31%".
std::string percent_text(double ratio);

}  // namespace es::client
