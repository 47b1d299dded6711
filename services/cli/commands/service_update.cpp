#include "services/cli/args/common_flags.h"
#include "services/cli/client/change.h"
#include "services/cli/client/network_names.h"
#include "services/cli/client/registry_auth.h"
#include "services/cli/commands/all.h"
#include "services/cli/spec/edits.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> service_update(Call& call) {
  SpecEdits edits;
  WaitOptions options;
  bool roll_back = false;
  ImageOptions image;
  std::vector<std::string> names;
  Syntax syntax(call, {"service update --image app:2 app",
                       "service update --env-add LEVEL=debug --env-rm TRACE app",
                       "service update --constraint-add node.labels.rack==kitchen app",
                       "service update --force app"});
  edits.declare_update(syntax);
  options.declare(syntax);
  syntax.flag(roll_back, "rollback", "Revert the service to its previous specification");
  image.declare(syntax);
  syntax.arguments(names, 1, 1);
  if (const auto code = syntax.parse()) return *code;
  if (roll_back && !edits.empty())
    return syntax.usage_error(
        "--rollback restores the whole previous specification; "
        "it cannot be combined with other changes");

  EngineClient engine(call.endpoint);
  engine.set_flag_lookup([&edits](const std::string& pointer) { return edits.flag_of(pointer); });
  for (std::string* network : edits.values_of("--network-rm")) {
    ES_TRY(*network, network_name(engine, *network));
  }
  image.no_resolve = image.no_resolve || edits.values_of("--image").empty();
  const auto edit = [&](Json& service) -> Status {
    ES_CHECK(use_network_names(engine, service["Spec"]));
    ES_CHECK(edits.apply(service["Spec"]));
    image.apply(call.console, engine, service["Spec"]);
    return {};
  };
  ES_TRY(const UpdateResult changed,
         update_object(engine, "/services/" + path_escape(names.front()), edit,
                       {{"rollback", roll_back ? "previous" : ""}}));
  ES_CHECK(finish_change(call, engine, names.front(), changed, options));
  return kExitSuccess;
}

}  // namespace es::cli
