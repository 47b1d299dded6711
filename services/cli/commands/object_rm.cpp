#include "services/cli/args/syntax.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/cli/for_each_name.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> object_rm(Call& call) {
  const std::string kind = call.command.group();
  const std::string example = kind + " rm backend";
  std::vector<std::string> names;
  Syntax syntax(call, {example});
  syntax.arguments(names, 1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  return for_each_name(call.console, names, [&](const std::string& name) -> Status {
    ES_CHECK(engine.remove("/" + kind + "s/" + path_escape(name)));
    call.console.out(name + "\n");
    return {};
  });
}

}  // namespace es::cli
