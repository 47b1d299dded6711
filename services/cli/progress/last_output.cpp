#include "services/cli/progress/last_output.h"

#include "core/base/printable.h"
#include "core/base/text.h"
#include "services/cli/client/document.h"
#include "services/cli/logs/stream_decoder.h"

namespace es::cli {

void print_last_output(const Console& console, EngineClient& engine, const Json& tasks) {
  constexpr int kTimeoutMs = 10'000;
  const Json* newest = nullptr;
  for (const Json& task : tasks) {
    const std::string state = text_at(task, "/Status/State");
    if ((state == "failed" || state == "complete" || flag_at(task, "/Status/Unhealthy")) &&
        (newest == nullptr || time_at(task, "/CreatedAt") > time_at(*newest, "/CreatedAt")))
      newest = &task;
  }
  if (newest == nullptr) return;
  http::ClientRequest request;
  request.target = "/tasks/" + text_at(*newest, "/ID") + "/logs?stdout=1&stderr=1&tail=10";
  request.timeout_ms = kTimeoutMs;
  const std::string body = engine.request(std::move(request)).value_or({}).body;
  std::string text;
  const Status decoded = StreamDecoder().feed(body, [&](const StreamFrame& frame) {
    text += frame.text;
    return Status();
  });
  if (!decoded.ok()) text = body;  // the output of a terminal has no frames
  for (const std::string_view line : split_nonempty(text, '\n'))
    console.err("  | " + ellipsis(one_line(line.substr(0, line.find_last_not_of('\r') + 1)), 400) +
                "\n");
}

}  // namespace es::cli
