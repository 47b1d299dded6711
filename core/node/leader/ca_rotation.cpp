#include "core/node/leader/ca_rotation.h"

#include <utility>

namespace es::node {

void advance_rotation(state::Draft& draft) {
  if (!draft.cluster()->is_rotating_ca) return;
  const uint64_t wanted = trust_bundle_hash(draft.cluster()->ca_certificates());
  for (const state::Ref<Node>& node : draft.nodes()) {
    if (node->description.trust_bundle_hash != wanted) return;
  }
  Cluster cluster = *draft.cluster();
  const RootCa other = std::exchange(cluster.other_ca, {});
  if (!other.key.empty())
    cluster.other_ca.certificate = std::exchange(cluster.root_ca, other).certificate;
  cluster.is_rotating_ca = !other.certificate.empty();
  draft.put(std::move(cluster));
}

}  // namespace es::node
