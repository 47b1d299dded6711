#pragma once
// Replaces the cluster's CA in three steps, so that any two nodes always accept each other:
//
//   nodes trust    certificates are signed by
//   old and new    old
//   new and old    new
//   new            new
//
// A node learns of a step from its session, renews its certificate, gets the new trust bundle with
// it, and reports when that is on its disk. The next step begins when all nodes have done so, also
// those that are down.

#include <utility>

#include "core/state/draft.h"

namespace es::node {

// Takes the next step if it is due.
inline void advance_rotation(state::Draft& draft) {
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
