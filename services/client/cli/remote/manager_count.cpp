#include "services/client/cli/remote/manager_count.h"

#include "services/client/console/document.h"
#include "services/client/engine/engine_client.h"

namespace es::client::cli {

Result<ManagerCount> fetch_manager_count(const std::string& endpoint) {
  const auto only_label = [](const Json& object, const std::string& name) {
    return Labels{{name, text_at(object, ("/Spec/Labels/" + name).c_str())}};
  };
  EngineClient manager(endpoint);
  ES_TRY(const Json cluster, manager.get("/swarm"));
  ES_TRY(const Json nodes, manager.get("/nodes"));
  ManagerCount count;
  count.policy = manager_policy_of(only_label(cluster, kManagersLabel));
  count.has_autolock = flag_at(cluster, "/Spec/EncryptionConfig/AutoLockManagers");
  for (const Json& node : nodes) {
    const bool is_candidate = is_manager_candidate(only_label(node, kManagerCandidateLabel));
    if (!is_candidate && text_at(node, "/Spec/Role") != "manager") continue;
    ++count.present;
    if (text_at(node, "/Status/State") == "down") ++count.down;
    if (text_at(node, "/ManagerStatus/Reachability") == "reachable") ++count.reachable;
  }
  return count;
}

}  // namespace es::client::cli
