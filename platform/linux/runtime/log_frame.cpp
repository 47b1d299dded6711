#include "platform/linux/runtime/log_frame.h"

#include <cstdint>

#include "core/base/text.h"

namespace es::runtime {

namespace {

constexpr uint64_t kMaxSeconds = INT64_MAX / 1'000'000'000 - 1;

std::optional<LogLine> parse_line(std::string_view text) {
  if (text.size() < kFrameHeaderBytes) return std::nullopt;
  const auto seconds = whole_number<uint64_t>(text.substr(0, 10));
  const auto nanoseconds = whole_number<uint64_t>(text.substr(11, 9));
  const char stream = text[21];
  const char kind = text[22];
  const bool separated = text[10] == '.' && text[20] == ' ' && text[23] == ' ';
  if (!seconds || !nanoseconds || !separated) return std::nullopt;
  // Ten digits can exceed the range of WallTime.
  if (*seconds > kMaxSeconds) return std::nullopt;
  if ((stream != 'o' && stream != 'e') || (kind != 'F' && kind != 'P')) return std::nullopt;
  return LogLine{0, WallTime{static_cast<int64_t>(*seconds * 1'000'000'000 + *nanoseconds)},
                 stream == 'e', kind == 'F', std::string(text.substr(kFrameHeaderBytes))};
}

}  // namespace

std::optional<ParsedFrame> parse_frame(std::string_view bytes) {
  const size_t end = bytes.find('\n');
  if (end == std::string_view::npos) return std::nullopt;
  return ParsedFrame{end + 1, parse_line(bytes.substr(0, end))};
}

}  // namespace es::runtime
