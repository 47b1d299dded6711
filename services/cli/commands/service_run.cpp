#include "services/cli/args/common_flags.h"
#include "services/cli/client/change.h"
#include "services/cli/client/document.h"
#include "services/cli/commands/all.h"
#include "services/cli/progress/wait.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> service_run(Call& call) {
  WaitOptions options;
  std::vector<std::string> names;
  Syntax syntax(call, {"service run backup"});
  options.declare(syntax);
  syntax.arguments(names, 1, 1);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  const std::string& name = names.front();
  ES_CHECK(engine.post("/edgeswarm/v1/services/" + path_escape(name) + "/run"));
  call.console.out(name + "\n");
  if (!options.detach) ES_CHECK(wait_for_run(call.console, engine, name, options.quiet));
  return kExitSuccess;
}

}  // namespace es::cli
