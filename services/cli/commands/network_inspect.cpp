#include "services/cli/args/common_flags.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/client/reading_client.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/inspect.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> network_inspect(Call& call) {
  InspectOptions options;
  bool verbose = false;
  std::vector<std::string> names;
  Syntax syntax(call, {"network inspect backend", "network inspect --format '{{.Id}}' backend"});
  options.declare(syntax, false);
  syntax.flag(verbose, "v,verbose", "Also show the network's nodes, services and tasks");
  syntax.arguments(names, 1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine = reading_client(call);
  std::vector<Json> networks;
  for (const std::string& name : names) {
    ES_TRY(Json network,
           engine.get("/networks/" + path_escape(name) + query({{"verbose", verbose ? "1" : ""}})));
    networks.push_back(std::move(network));
  }
  ES_CHECK(print_documents(call.console, networks, options.format));
  return kExitSuccess;
}

}  // namespace es::cli
