#include "core/base/printable.h"
#include "services/cli/args/common_flags.h"
#include "services/cli/client/change.h"
#include "services/cli/client/document.h"
#include "services/cli/commands/all.h"
#include "services/cli/progress/wait.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

// Tasks move one at a time, and each move takes longer than this.
constexpr Duration kRebalancePollInterval = milliseconds(250);

// Returns the names of the services whose tasks still move, as "a, b". Empty `id`: of all services.
Result<std::string> rebalancing_services(EngineClient& engine, const std::string& id) {
  const std::string filters = id.empty() ? "" : filters_document({"id=" + id});
  std::string names;
  ES_CHECK(engine.for_each("/services" + query({{"filters", filters}}), [&](const Json& service) {
    if (flag_at(service, "/Rebalancing"))
      names += (names.empty() ? "" : ", ") + text_at(service, "/Spec/Name");
    return Status();
  }));
  return names;
}

}  // namespace

Result<int> service_rebalance(Call& call) {
  WaitOptions options;
  std::vector<std::string> names;
  Syntax syntax(call, {"service rebalance", "service rebalance web"});
  options.declare(syntax);
  syntax.arguments(names, 0, 1);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  std::string id;
  if (!names.empty()) {
    ES_TRY(const Json service, engine.get("/services/" + path_escape(names.front())));
    id = text_at(service, "/ID");
  }
  ES_TRY(const Json response,
         engine.post("/edgeswarm/v1/services/" + (names.empty() ? "" : id + "/") + "rebalance"));
  print_warnings(call.console, parse_update_result(response, id));
  if (options.detach) return kExitSuccess;
  for (std::string shown;; sleep_for(kRebalancePollInterval)) {
    ES_TRY(const std::string moving, rebalancing_services(engine, id));
    if (moving.empty()) break;
    if (moving != shown && !options.quiet)
      call.console.out("Rebalancing " + one_line(moving) + "...\n");
    shown = moving;
  }
  if (!options.quiet) call.console.out("Done: no further move would spread the tasks better.\n");
  return kExitSuccess;
}

}  // namespace es::cli
