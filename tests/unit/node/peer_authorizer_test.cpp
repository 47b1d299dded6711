#include "core/node/membership/peer_authorizer.h"

#include "tests/unit/node/node_parts.h"

namespace es::node {

TEST_CASE("an unknown manager is trusted if another one names it, or if this node is isolated") {
  NodeParts parts;
  const Instant start = parts.step.now;
  PeerAuthorizer authorizer(parts.membership.record(), parts.session.link(), parts.manager, start);
  const PeerIdentity unknown{kCluster, NodeId{{9, 3}}, NodeRole::kManager};
  const auto is_trusted = [&](Duration after) {
    return authorizer.authorize(unknown, identity::MessageKind::kLeaderHello, start + after);
  };
  CHECK_FALSE(is_trusted(kIsolationTimeout - seconds(1)));
  CHECK(is_trusted(kIsolationTimeout));
  authorizer.record_contact(start + kIsolationTimeout, unknown);
  CHECK(is_trusted(kIsolationTimeout));
  authorizer.record_contact(start + kIsolationTimeout,
                            {kCluster, kManagerNode, NodeRole::kManager});
  CHECK_FALSE(is_trusted(kIsolationTimeout));
  authorizer.set_hinted_leader(unknown.node);
  CHECK(is_trusted(kIsolationTimeout));
}

TEST_CASE("of the refused nodes, only a removed one is disconnected") {
  NodeParts parts;
  PeerAuthorizer authorizer(parts.membership.record(), parts.session.link(), parts.manager,
                            parts.step.now);
  wire::SessionInfo info = NodeParts::session_info();
  info.removed_nodes = {NodeId{{9, 3}}};
  parts.membership.update(parts.step, info, {});
  authorizer.refuse(parts.step, {kCluster, NodeId{{9, 4}}, NodeRole::kWorker});
  CHECK(parts.take<Disconnect>().empty());
  authorizer.refuse(parts.step, {kCluster, info.removed_nodes[0], NodeRole::kWorker});
  CHECK(parts.take<Disconnect>().size() == 1);
  CHECK(authorizer.refusals() == 2);
}

}  // namespace es::node
