#include "services/cli/args/syntax.h"
#include "services/cli/client/change.h"
#include "services/cli/commands/all.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> volume_release(Call& call) {
  std::string node;
  std::vector<std::string> names;
  Syntax syntax(call, {"volume release shop_db", "volume release --node pi-2 shop_db"});
  syntax.text(node, "node", "NODE", "The node whose copy to release, if there are several");
  syntax.arguments(names, 1, 1);
  if (const auto code = syntax.parse()) return *code;

  const std::string target =
      "/edgeswarm/v1/volumes/" + path_escape(names.front()) + "/release" + query({{"node", node}});
  ES_TRY(const Json response, EngineClient(call.endpoint).post(target));
  print_warnings(call.console, parse_update_result(response, names.front()));
  call.console.out(names.front() + "\n");
  return kExitSuccess;
}

}  // namespace es::cli
