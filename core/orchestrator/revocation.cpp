#include "core/orchestrator/revocation.h"

#include <algorithm>

namespace es::orchestrator {

namespace {

// A board that returns could get the bundle before the list. The order stays, for a rollback.
void revoke_upgrade(Upgrade& upgrade) {
  if (upgrade.order.id == 0 || upgrade.order.is_rollback) return;
  upgrade.is_revoked = true;
  if (upgrade.state != UpgradeState::kRunning) return;
  upgrade.state = UpgradeState::kFailed;
  upgrade.source = {};
  upgrade.error = "its bundle lacks the newest key list";
}

// The sequence needs no reset, because bundles are ordered by their lists first.
void revoke_channel(Channel& channel, uint64_t list_version) {
  if (channel.claim && channel.claim->bundle.key_list < list_version) channel.claim.reset();
  if (channel.configured.key_list < list_version) {
    std::vector<std::string> urls = channel.settings.urls_to_ask({});
    urls.resize(std::min(urls.size(), 2 * kMaxChannelUrls));
    channel.settings = {.former_urls = std::move(urls)};
  }
  if (channel.last.empty() || channel.last.key_list >= list_version) return;
  channel.upgrade.is_complete = false;  // Boards that come later need it from a newer bundle.
  if (channel.outcome != BundleOutcome::kUpgrading && !channel.needs_manager_for(channel.last))
    return;
  channel.outcome = BundleOutcome::kWaiting;
  channel.cause = "it lacks the newest key list; create it again with that list";
}

}  // namespace

Status adopt_key_list(const SignedKeyList& list, state::Draft& draft) {
  if (!draft.cluster()) return not_found("this node is not part of a cluster");
  if (list.text.empty() || list.text.size() > kMaxKeyListBytes)
    return invalid("the key list is empty or too long");
  if (list.version <= draft.cluster()->key_list.version) return {};
  Cluster cluster = *draft.cluster();
  cluster.key_list = list;
  revoke_upgrade(cluster.upgrade);
  for (Channel& channel : cluster.channels) revoke_channel(channel, list.version);
  draft.put(std::move(cluster));
  return {};
}

Status check_not_revoked(const state::Draft& draft, const BundleId& bundle) {
  const uint64_t version = draft.cluster()->key_list.version;
  if (bundle.key_list >= version) return {};
  return precondition("the bundle lacks the cluster's key list " + std::to_string(version) +
                      ", or this board lacks the root-key; create it with the newest --key-list");
}

}  // namespace es::orchestrator
