#include "services/cli/commands/all.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine.h"
#include "services/cli/args/syntax.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> image_prune(Call& call) {
  std::vector<std::string> filters;
  bool all = false;
  bool force = false;
  Syntax syntax(call, {"image prune", "image prune --all --force --filter until=720h"});
  syntax.flag(all, "a,all", "Also remove images that have names");
  syntax.texts(filters, "filter", "FILTER",
               "Only some images: until=TIME, label=KEY[=VALUE] or label!=KEY[=VALUE]");
  syntax.flag(force, "f,force", "Confirm --all");
  if (const auto code = syntax.parse()) return *code;
  if (all && !force)
    return syntax.misuse("this may delete the only copy of an image; confirm with --force");

  if (all) filters.emplace_back("dangling=false");
  ES_TRY(const Json answer,
         Engine(call.socket_path)
             .post("/images/prune" + query({{"filters", filters_document(filters)}})));
  for (const Json& one : value_at(answer, "/ImagesDeleted")) {
    for (const auto& [how, name] : one.items()) call.console.out(how + ": " + text_of(name) + "\n");
  }
  call.console.out("Total reclaimed space: " + size_at(answer, "/SpaceReclaimed") + "\n");
  return kDone;
}

}  // namespace es::cli
