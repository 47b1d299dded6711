#include "tests/scenario/runner.h"

#include <fstream>
#include <sstream>

namespace es::scenario {
namespace {

Status run_line(std::string_view text, const LineHandler& handler) {
  ES_TRY(std::optional<Line> line, Line::parse(text));
  if (!line) return {};
  return handler(*line);
}

}  // namespace

Verdict run_text(const std::string& name, std::string_view text, const LineHandler& handler) {
  size_t number = 0;
  for (const std::string& line : split(text, '\n')) {
    ++number;
    const Status status = run_line(line, handler);
    if (!status.ok()) {
      return {false, "FAIL " + name + ":" + std::to_string(number) + ": " + status.error().message};
    }
  }
  return {true, "ok " + name};
}

Verdict run_file(const std::string& path, const LineHandler& handler) {
  std::ifstream file(path, std::ios::binary);
  std::ostringstream text;
  // operator<< fails if it copies an empty buffer
  const bool is_empty = file && file.peek() == std::ifstream::traits_type::eof();
  if (file && !is_empty) text << file.rdbuf();
  if (!is_empty && (!file || !text)) return {false, "FAIL " + path + ":0: the file cannot be read"};
  return run_text(path, text.str(), handler);
}

}  // namespace es::scenario
