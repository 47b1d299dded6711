#include "services/cli/args/syntax.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> volume_prune(Call& call) {
  std::vector<std::string> filters;
  bool all = false;
  bool force = false;
  Syntax syntax(call, {"volume prune --force", "volume prune --force --all --filter label!=keep"});
  syntax.flag(all, "a,all", "Also remove named volumes");
  syntax.texts(filters, "filter", "FILTER", "Filter by label=KEY[=VALUE] or label!=KEY[=VALUE]");
  syntax.flag(force, "f,force", "Confirm the deletion of the volumes' data (required)");
  if (const auto code = syntax.parse()) return *code;
  // Docker prompts for confirmation here, and users rely on that.
  if (!force)
    return syntax.usage_error("this deletes the data of unused volumes; confirm with --force");

  if (all) filters.emplace_back("all=true");
  const std::string target = "/volumes/prune" + query({{"filters", filters_document(filters)}});
  ES_TRY(const Json response, EngineClient(call.endpoint).post(target));
  for (const Json& name : value_at(response, "/VolumesDeleted"))
    call.console.out(text_of(name) + "\n");
  return kExitSuccess;
}

}  // namespace es::cli
