#include "services/cli/args/syntax.h"
#include "services/cli/client/change.h"
#include "services/cli/commands/all.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> volume_promote(Call& call) {
  std::string node;
  std::vector<std::string> names;
  Syntax syntax(call, {"volume promote shop_db"});
  syntax.text(node, "node", "NODE", "The lost node, if several nodes have a copy");
  syntax.arguments(names, 1, 1);
  if (const auto code = syntax.parse()) return *code;

  const std::string target =
      "/edgeswarm/v1/volumes/" + path_escape(names.front()) + "/promote" + query({{"node", node}});
  ES_TRY(const Json response, EngineClient(call.endpoint).post(target));
  print_warnings(call.console, parse_update_result(response, names.front()));
  call.console.out(names.front() + "\n");
  return kExitSuccess;
}

}  // namespace es::cli
