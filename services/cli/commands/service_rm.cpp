#include "services/cli/args/syntax.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/cli/for_each_name.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> service_rm(Call& call) {
  std::vector<std::string> names;
  Syntax syntax(call, {"service rm web", "service rm web db"});
  syntax.arguments(names, 1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  return for_each_name(call.console, names, [&](const std::string& name) -> Status {
    ES_CHECK(engine.remove("/services/" + path_escape(name)));
    call.console.out(name + "\n");
    return {};
  });
}

}  // namespace es::cli
