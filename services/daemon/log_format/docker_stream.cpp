#include "services/daemon/log_format/docker_stream.h"

#include <array>
#include <cstdio>

#include "core/base/big_endian.h"
#include "services/shared/http/message.h"
#include "services/shared/json/time_text.h"

namespace es::daemon::log_format {

namespace {

constexpr char kStdout = 1;
constexpr char kStderr = 2;

// RFC 3339 with all nine digits, so that the lines of one task are aligned.
std::string fixed_time(WallTime time) {
  const std::string text = json::rfc3339({time.ns / 1'000'000'000 * 1'000'000'000});
  std::array<char, 16> fraction{};
  std::snprintf(fraction.data(), fraction.size(), ".%09lldZ",
                static_cast<long long>(time.ns % 1'000'000'000));
  return text.substr(0, text.size() - 1) + fraction.data();
}

// Go's url.QueryEscape, which Docker uses for the details, writes a space as '+'.
std::string query_escaped(const std::string& text) {
  std::string out;
  for (const char c : text) out += c == ' ' ? "+" : http::percent_encode({&c, 1});
  return out;
}

std::string details_text(const DockerFormat& format) {
  std::string text;
  for (const auto& [name, value] : format.details) {
    text += (text.empty() ? "" : ",") + query_escaped(name) + "=" + query_escaped(value);
  }
  return text.empty() ? text : text + " ";
}

}  // namespace

std::string docker_frame(const wire::LogRecord& record, const DockerFormat& format) {
  std::string payload = format.timestamps ? fixed_time(record.time) + " " : std::string();
  payload += details_text(format);
  payload += record.text;
  if (record.complete) payload.push_back('\n');
  return format.framed ? framed(payload, record.from_stderr) : payload;
}

std::string framed(std::string_view payload, bool from_stderr) {
  std::string frame{from_stderr ? kStderr : kStdout, 0, 0, 0};
  append_big_endian(payload.size(), 4, frame);
  return frame.append(payload);
}

}  // namespace es::daemon::log_format
