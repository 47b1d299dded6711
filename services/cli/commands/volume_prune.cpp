#include "services/cli/commands/all.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine.h"
#include "services/cli/args/syntax.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> volume_prune(Call& call) {
  std::vector<std::string> filters;
  bool all = false;
  bool force = false;
  Syntax syntax(call, {"volume prune --force", "volume prune --force --all --filter label!=keep"});
  syntax.flag(all, "a,all", "Also remove volumes that have names");
  syntax.texts(filters, "filter", "FILTER",
               "Only some volumes: label=KEY[=VALUE] or label!=KEY[=VALUE]");
  syntax.flag(force, "f,force", "Confirm that their data can be deleted");
  if (const auto code = syntax.parse()) return *code;
  // Docker asks at this point, and people rely on that.
  if (!force) return syntax.misuse("this deletes the data of unused volumes; confirm with --force");

  if (all) filters.emplace_back("all=true");
  const std::string target = "/volumes/prune" + query({{"filters", filters_document(filters)}});
  ES_TRY(const Json answer, Engine(call.socket_path).post(target));
  for (const Json& name : value_at(answer, "/VolumesDeleted"))
    call.console.out(text_of(name) + "\n");
  return kDone;
}

}  // namespace es::cli
