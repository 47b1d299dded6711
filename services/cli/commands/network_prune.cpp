#include "services/cli/args/call_options.h"
#include "services/cli/commands/all.h"
#include "services/cli/client/engine.h"
#include "services/cli/args/syntax.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> network_prune(Call& call) {
  std::vector<std::string> filters;
  bool force = false;
  Syntax syntax(call, {"network prune", "network prune --filter label=temporary"});
  syntax.texts(filters, "filter", "FILTER",
               "Only some networks: label=KEY[=VALUE], label!=KEY[=VALUE] or until=24h");
  syntax.flag(force, "f,force", "Accepted for Docker; there is no question");
  if (const auto code = syntax.parse()) return *code;

  Engine engine(call.socket_path);
  ES_TRY(const Json answer,
         engine.post("/networks/prune" + query({{"filters", filters_document(filters)}}), {}));
  for (const Json& name : answer["NetworksDeleted"])
    call.console.out(name.get<std::string>() + "\n");
  return kDone;
}

}  // namespace es::cli
