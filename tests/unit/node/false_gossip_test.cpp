// A member lies in gossip about nodes whose sessions answer.

#include <doctest.h>

#include "core/wire/codec.h"
#include "tests/unit/node/swarm.h"

namespace es::sim {

namespace {

// Tells each board that all others have this state and a false address.
void spread_lie(Cluster& cluster, gossip::MemberState state, uint64_t raise, bool in_table) {
  for (size_t to = 0; to < cluster.size(); ++to) {
    Board& board = cluster.board(to);
    const ClusterId id = board.node()->membership().cluster;
    gossip::Packet packet{id, NodeId{{9, 9}}, gossip::Spread{}, {}, 0, 0};
    gossip::TableSync table{id, NodeId{{9, 9}}, false, {}, 0, 0, 0};
    for (size_t about = 0; about < cluster.size(); ++about) {
      if (about == to) continue;
      gossip::MemberRecord record = cluster.board(about).node()->gossip().self();
      record.state = state;
      record.incarnation += raise;
      record.address.ip = "10.9.9.9";
      packet.rumours.push_back({record, board.id()});
      table.members.push_back(record);
    }
    if (in_table)
      board.handle(node::GossipSync{wire::encode(table)});
    else
      board.handle(node::GossipDatagram{{"10.9.9.9", 7946}, wire::encode(packet)});
  }
}

}  // namespace

TEST_CASE("constant false gossip changes no node's status, no session and no term") {
  using gossip::MemberState;
  // Without UDP, no refutation arrives, so gossip believes each lie.
  for (const bool udp : {true, false}) {
    CAPTURE(udp);
    NetworkOptions network;
    if (!udp) network.datagram_loss_per_mille = 1'000;
    Cluster cluster({.seed = 46, .network = network, .sync_time = milliseconds(1)});
    form(cluster, 3, 2).run(seconds(5));
    Board& leader = *cluster.leader();
    Board& worker = *cluster.find("w4");
    const uint64_t term = leader.node()->replica()->raft().term();
    const auto has_effect = [&] {
      for (size_t i = 0; i < cluster.size(); ++i) {
        if (leader.node()->liveness(cluster.board(i).id()) != NodeState::kReady ||
            cluster.board(i).node()->leader() != leader.id())
          return true;
      }
      return false;
    };
    int deaths = 0;
    for (uint64_t round = 1; round <= 12; ++round) {
      CAPTURE(round);
      const MemberState first[] = {MemberState::kSuspect, MemberState::kLeft, MemberState::kAlive};
      const bool in_table = round % 2 == 0;
      spread_lie(cluster, first[round % 3], round * 100, in_table);
      REQUIRE_FALSE(cluster.run_until(milliseconds(700), has_effect));
      spread_lie(cluster, MemberState::kDead, round * 100, in_table);
      deaths +=
          leader.node()->gossip().members().at(worker.id()).record.state == MemberState::kDead;
      REQUIRE_FALSE(cluster.run_until(seconds(2), has_effect));
    }
    CHECK((udp || deaths > 0));
    CHECK(leader.node()->replica()->raft().term() == term);
  }
}

}  // namespace es::sim
