// The commands that are the same for several kinds of objects.

#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/format/object_list.h"
#include "services/client/cli/remote/reading_client.h"
#include "services/client/console/inspect.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/json/json.h"

namespace es::client::cli {

Result<int> object_inspect(Call& call) {
  const std::string kind = call.command.group();
  const bool is_local = kind == "image" || kind == "container";
  const std::string example =
      kind + " inspect --format '{{.Created" + (is_local ? "" : "At") + "}}' backend";
  InspectOptions options;
  Syntax syntax(call, {example});
  options.declare(syntax, false);
  auto& names = syntax.arguments(1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine = reading_client(call);
  std::vector<Json> objects;
  for (const std::string& name : names) {
    ES_TRY(objects.emplace_back(),
           engine.get("/" + kind + "s/" + path_escape(name) + (is_local ? "/json" : "")));
  }
  ES_CHECK(print_documents(call.console, objects, options.format));
  return kExitSuccess;
}

Result<int> object_rm(Call& call) {
  const std::string kind = call.command.group();
  return remove_objects(call, {kind + " rm backend"}, "/" + kind + "s");
}

}  // namespace es::client::cli
