#include "services/cli/args/syntax.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> network_prune(Call& call) {
  std::vector<std::string> filters;
  bool force = false;
  Syntax syntax(call, {"network prune", "network prune --filter label=temporary"});
  syntax.texts(filters, "filter", "FILTER",
               "Filter by until=TIME, label=KEY[=VALUE] or label!=KEY[=VALUE]");
  syntax.flag(force, "f,force", "Accepted for compatibility with Docker; there is no prompt");
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  ES_TRY(const Json response,
         engine.post("/networks/prune" + query({{"filters", filters_document(filters)}}), {}));
  for (const Json& name : value_at(response, "/NetworksDeleted"))
    call.console.out(text_of(name) + "\n");
  return kExitSuccess;
}

}  // namespace es::cli
