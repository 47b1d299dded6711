// node promote, node demote

#include "services/cli/args/syntax.h"
#include "services/cli/client/change.h"
#include "services/cli/client/document.h"
#include "services/cli/commands/all.h"
#include "services/cli/for_each_name.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

Result<int> set_role(Call& call, Syntax& syntax, const std::string& role) {
  std::vector<std::string> names;
  syntax.arguments(names, 1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;
  EngineClient engine(call.endpoint);
  return for_each_name(call.console, names, [&](const std::string& name) -> Status {
    bool had_role = false;
    ES_CHECK(update_object(engine, "/nodes/" + path_escape(name), [&](Json& node) -> Status {
      had_role = text_at(node, "/Spec/Role") == role;
      node["Spec"]["Role"] = role;
      return {};
    }));
    if (had_role)
      call.console.out("Node " + name + " is already a " + role + ".\n");
    else if (role == "manager")
      call.console.out("Node " + name + " promoted to manager.\n");
    else
      call.console.out("Node " + name + " demoted to worker.\n");
    return {};
  });
}

}  // namespace

Result<int> node_promote(Call& call) {
  Syntax syntax(call, {"node promote pi-4 pi-5"});
  return set_role(call, syntax, "manager");
}

Result<int> node_demote(Call& call) {
  Syntax syntax(call, {"node demote pi-5"});
  return set_role(call, syntax, "worker");
}

}  // namespace es::cli
