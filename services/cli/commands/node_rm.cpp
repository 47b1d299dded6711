#include "services/cli/args/syntax.h"
#include "services/cli/client/change.h"
#include "services/cli/commands/all.h"
#include "services/cli/for_each_name.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> node_rm(Call& call) {
  bool force = false;
  std::vector<std::string> names;
  Syntax syntax(call, {"node rm pi-5", "node rm --force pi-5"});
  syntax.flag(force, "f,force", "Remove the node even if it is not down");
  syntax.arguments(names, 1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  return for_each_name(call.console, names, [&](const std::string& name) -> Status {
    ES_TRY(const Json response,
           engine.remove("/nodes/" + path_escape(name) + query({{"force", force ? "1" : ""}})));
    print_warnings(call.console, parse_update_result(response, name));
    call.console.out(name + "\n");
    return {};
  });
}

}  // namespace es::cli
