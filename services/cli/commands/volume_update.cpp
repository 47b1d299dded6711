#include "core/model/volume_mirror.h"
#include "services/cli/args/syntax.h"
#include "services/cli/args/values.h"
#include "services/cli/client/change.h"
#include "services/cli/commands/all.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> volume_update(Call& call) {
  std::vector<std::string> added;
  std::vector<std::string> removed;
  std::vector<std::string> names;
  Syntax syntax(call, {"volume update --label-add edgeswarm.volume.mirror=5m shop_db",
                       "volume update --label-add edgeswarm.volume.freeze-timeout=9s shop_db",
                       "volume update --label-rm edgeswarm.volume.mirror shop_db"});
  syntax.texts(added, "label-add", "KEY=VALUE", "Set one of the labels of the examples");
  syntax.texts(removed, "label-rm", "KEY", "Set one of them back to its default");
  syntax.arguments(names, 1, 1);
  if (const auto code = syntax.parse()) return *code;
  if (added.empty() && removed.empty()) return syntax.usage_error("give --label-add or --label-rm");

  for (const std::string& name : removed) {
    added.insert(added.begin(),
                 name + "=" + (name == kMirrorLabel ? "off" : age_text(kDefaultFreezeTimeout)));
  }
  const std::string target = "/edgeswarm/v1/volumes/" + path_escape(names.front()) + "/update";
  ES_TRY(const Json response, EngineClient(call.endpoint).post(target, key_values(added)));
  print_warnings(call.console, parse_update_result(response, names.front()));
  call.console.out(names.front() + "\n");
  return kExitSuccess;
}

}  // namespace es::cli
