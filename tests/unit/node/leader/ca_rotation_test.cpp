// The steps in which a cluster replaces its CA.

#include "core/node/leader/ca_rotation.h"

#include <doctest.h>

namespace es::node {

TEST_CASE("each step of a rotation waits until all nodes have stored the one before") {
  using Trusted = std::vector<std::string>;
  const state::Tables tables;
  state::Draft draft(tables);
  Cluster cluster;
  cluster.root_ca = {"old", "old key"};
  cluster.other_ca = {"new", "new key"};
  cluster.is_rotating_ca = true;
  draft.put(cluster);
  const auto report = [&](uint64_t number, const Trusted& trusted) {
    Node node;
    node.id = NodeId{{1, number}};
    node.description.trust_bundle_hash = trust_bundle_hash(trusted);
    draft.put(node);
    advance_rotation(draft);
    return draft.cluster()->ca_certificates();
  };
  report(2, {"old"});
  CHECK(report(1, {"old", "new"}) == Trusted{"old", "new"});
  CHECK(report(2, {"old", "new"}) == Trusted{"new", "old"});
  CHECK(draft.cluster()->root_ca.key == "new key");
  CHECK(draft.cluster()->other_ca.key.empty());
  CHECK(report(2, {"new", "old"}) == Trusted{"new", "old"});
  CHECK(report(1, {"new", "old"}) == Trusted{"new"});
  report(1, {"new"});
  CHECK(draft.cluster()->is_rotating_ca);  // the other node still accepts old certificates
  report(2, {"new"});
  CHECK_FALSE(draft.cluster()->is_rotating_ca);
}

}  // namespace es::node
