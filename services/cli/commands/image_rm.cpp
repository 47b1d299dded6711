#include "core/base/printable.h"
#include "services/cli/args/syntax.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/cli/for_each_name.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> image_rm(Call& call) {
  bool force = false;
  std::vector<std::string> names;
  Syntax syntax(call, {"image rm busybox:latest"});
  syntax.flag(force, "f,force", "Remove the image even if it has several tags");
  syntax.arguments(names, 1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  return for_each_name(call.console, names, [&](const std::string& name) -> Status {
    ES_TRY(const Json removed,
           engine.remove("/images/" + path_escape(name) + query({{"force", force ? "1" : ""}})));
    for (const Json& one : removed) {
      for (const auto& [action, target] : one.items())
        call.console.out(action + ": " + one_line(text_of(target)) + "\n");
    }
    return {};
  });
}

}  // namespace es::cli
