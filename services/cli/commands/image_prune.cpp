#include "services/cli/args/syntax.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> image_prune(Call& call) {
  std::vector<std::string> filters;
  bool all = false;
  bool force = false;
  Syntax syntax(call, {"image prune", "image prune --all --force --filter until=720h"});
  syntax.flag(all, "a,all", "Also remove tagged images");
  syntax.texts(filters, "filter", "FILTER",
               "Filter by until=TIME, label=KEY[=VALUE] or label!=KEY[=VALUE]");
  syntax.flag(force, "f,force", "Confirm the removal; required with --all");
  if (const auto code = syntax.parse()) return *code;
  if (all && !force)
    return syntax.usage_error("this may delete the only copy of an image; confirm with --force");

  if (all) filters.emplace_back("dangling=false");
  ES_TRY(const Json response,
         EngineClient(call.endpoint)
             .post("/images/prune" + query({{"filters", filters_document(filters)}})));
  for (const Json& one : value_at(response, "/ImagesDeleted")) {
    for (const auto& [how, name] : one.items()) call.console.out(how + ": " + text_of(name) + "\n");
  }
  call.console.out("Total reclaimed space: " + size_at(response, "/SpaceReclaimed") + "\n");
  return kExitSuccess;
}

}  // namespace es::cli
