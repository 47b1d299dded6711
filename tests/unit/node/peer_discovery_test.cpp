#include "core/node/membership/peer_discovery.h"

#include "tests/unit/node/node_parts.h"

namespace es::node {

TEST_CASE("a node searches the LAN with backoff until it has a session") {
  NodeParts parts;
  PathMonitor paths(parts.members);
  PeerDiscovery discovery(7946, parts.membership, parts.members, parts.session, parts.manager,
                          paths);
  discovery.advance(parts.step);
  for (const int64_t wait_s : {5, 10, 20, 30, 30}) {
    parts.wait(seconds(wait_s));
    CHECK(discovery.next_deadline() == parts.step.now);
    discovery.advance(parts.step);
    CHECK(parts.take<DiscoverManagers>().size() == 1);
  }
  const SocketAddress moved{"10.0.0.9", 2377};
  discovery.managers_found(parts.step, {{kManagerNode, 0, moved}});
  CHECK(parts.membership.record().managers.at(0).address == moved);
  CHECK(parts.take_sent<wire::Register>().size() == 1);
  parts.open_session();
  discovery.advance(parts.step);
  CHECK(discovery.next_deadline() == kNever);
}

TEST_CASE("a node with a new address registers again") {
  NodeParts parts;
  PathMonitor paths(parts.members);
  PeerDiscovery discovery(7946, parts.membership, parts.members, parts.session, parts.manager,
                          paths);
  parts.open_session();
  discovery.own_address_changed(parts.step, parts.membership.record().address);
  CHECK(parts.session.is_open());
  discovery.own_address_changed(parts.step, {"10.0.0.9", 2377});
  parts.session.register_if_due(parts.step);
  CHECK(parts.take_sent<wire::Register>().at(0).address.ip == "10.0.0.9");
  CHECK(parts.members.self().address.ip == "10.0.0.9");
}

}  // namespace es::node
