#include "services/client/engine/task_output.h"

#include "core/base/printable.h"
#include "core/base/text.h"
#include "services/client/console/human.h"
#include "services/client/engine/stream_decoder.h"

namespace es::client {

// The message of an error may be far above the end of its stack trace.
std::vector<std::string> last_output_of(EngineClient& engine, TaskId task) {
  http::ClientRequest request;
  request.target = "/tasks/" + task.to_string() + "/logs?stdout=1&stderr=1&tail=40";
  request.timeout_ms = 15'000;
  const std::string body = engine.request(std::move(request)).value_or({}).body;
  std::string text;
  const Status decoded = StreamDecoder().feed(body, [&](const StreamFrame& frame) {
    text += frame.text;
    return Status();
  });
  if (!decoded.ok()) text = body;  // the output of a terminal has no frames
  std::vector<std::string> lines;
  for (const std::string_view line : split_nonempty(text, '\n'))
    lines.push_back(ellipsis(one_line(line.substr(0, line.find_last_not_of('\r') + 1)), 400));
  return lines;
}

std::string last_lines_within(const std::vector<std::string>& lines, size_t max_bytes) {
  std::string text;
  for (auto line = lines.rbegin(); line != lines.rend(); ++line) {
    if (text.size() + line->size() >= max_bytes) break;
    text.insert(0, *line + "\n");
  }
  return text;
}

}  // namespace es::client
