#include "core/orchestrator/commands/site_commands.h"

#include <algorithm>

namespace es::orchestrator {

Result<CommandResult> update_site(const UpdateSite& command, state::Draft& draft,
                                  const CommandContext&) {
  if (!draft.cluster()) return not_found("this node is not part of a cluster");
  Cluster cluster = *draft.cluster();
  if (!command.name.empty() && command.name != cluster.site.name) {
    ES_CHECK(check_site_name(command.name));
    cluster.site.name = command.name;
    for (AlertReceiver& receiver : cluster.alerts.receivers) receiver.site = command.name;
  }
  std::vector<SiteKey>& keys = cluster.site.keys;
  const auto used = std::ranges::find(keys, command.used_key, &SiteKey::public_key);
  if (used != keys.end()) keys.erase(keys.begin(), used);
  if (command.fresh_key) keys.push_back(*command.fresh_key);
  // The first key stays, because it is the last one that the publisher is known to have.
  if (keys.size() > kMaxSiteKeys) keys.erase(keys.begin() + 1);
  if (cluster != *draft.cluster()) draft.put(std::move(cluster));
  return CommandResult{};
}

}  // namespace es::orchestrator
