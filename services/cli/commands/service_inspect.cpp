#include "services/cli/args/common_flags.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/client/network_names.h"
#include "services/cli/client/reading_client.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/inspect.h"
#include "services/cli/format/service_text.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> service_inspect(Call& call) {
  InspectOptions options;
  std::vector<std::string> names;
  Syntax syntax(call, {"service inspect web", "service inspect --pretty web",
                       "service inspect --format '{{json .Spec.Labels}}' web"});
  options.declare(syntax, true);
  syntax.arguments(names, 1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine = reading_client(call);
  std::vector<Json> services;
  for (const std::string& name : names) {
    // With --pretty, include the defaults of settings that are not set.
    ES_TRY(Json service, engine.get("/services/" + path_escape(name) +
                                    query({{"insertDefaults", options.pretty ? "1" : ""}})));
    if (options.pretty) ES_CHECK(use_network_names(engine, service["Spec"]));
    services.push_back(std::move(service));
  }
  if (!options.pretty)
    ES_CHECK(print_documents(call.console, services, options.format));
  else
    for (const Json& service : services) call.console.out(service_text(service));
  return kExitSuccess;
}

}  // namespace es::cli
