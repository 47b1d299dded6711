#include <algorithm>

#include "core/base/printable.h"
#include "services/cli/args/image_name.h"
#include "services/cli/args/syntax.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/client/registry_auth.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/human.h"
#include "services/cli/progress/display.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

ProgressLine line_of(const Json& message) {
  ProgressLine line{text_at(message, "/id"), text_at(message, "/status")};
  const auto done = static_cast<uint64_t>(number_at(message, "/progressDetail/current"));
  const auto total = static_cast<uint64_t>(number_at(message, "/progressDetail/total"));
  if (total == 0) return line;
  line.text += " " + human_size(done) + "/" + human_size(total);
  line.text.resize(std::max<size_t>(line.text.size(), 25), ' ');
  line.steps = std::max(1, static_cast<int>(done * kStepsToRunning / total));
  line.is_detail = true;
  return line;
}

}  // namespace

Result<int> image_pull(Call& call) {
  bool quiet = false;
  std::string platform;
  std::vector<std::string> names;
  Syntax syntax(call, {"image pull nginx:alpine",
                       "image pull --platform linux/arm/v7 registry.lan:5000/app:2"});
  syntax.flag(quiet, "q,quiet", "Do not show progress");
  syntax.text(platform, "platform", "PLATFORM",
              "Pull the image for this platform, such as linux/arm/v7");
  syntax.arguments(names, 1, 1);
  if (const auto code = syntax.parse()) return *code;

  ES_TRY(const std::string image, parse_image(names[0]));
  EngineClient engine(call.endpoint);
  engine.set_registry_auth(registry_auth_for(image));
  ProgressDisplay display(call.console);
  std::vector<ProgressLine> lines;
  const auto show = [&](const Json& message) -> Status {
    const ProgressLine line = line_of(message);
    if (quiet) return {};
    if (line.label.empty()) {
      call.console.out(one_line(line.text) + "\n");
      return {};
    }
    const auto same = std::ranges::find(lines, line.label, &ProgressLine::label);
    (same == lines.end() ? lines.emplace_back() : *same) = line;
    display.show(lines);
    return {};
  };
  ES_CHECK(engine.follow(
      "POST", "/images/create" + query({{"fromImage", image}, {"platform", platform}}), show));
  if (quiet) call.console.out(image + "\n");
  return kExitSuccess;
}

}  // namespace es::cli
