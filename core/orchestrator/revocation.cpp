#include "core/orchestrator/revocation.h"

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

}  // namespace

Status adopt_key_list(const SignedKeyList& list, state::Draft& draft) {
  if (!draft.cluster()) return not_found("this node is not part of a cluster");
  if (list.text.empty() || list.text.size() > kMaxKeyListBytes)
    return invalid("the key list is empty or too long");
  if (list.version <= draft.cluster()->key_list.version) return {};
  Cluster cluster = *draft.cluster();
  cluster.key_list = list;
  revoke_upgrade(cluster.upgrade);
  draft.put(std::move(cluster));
  return {};
}

}  // namespace es::orchestrator
