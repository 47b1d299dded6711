// Which nodes count as alive: each row of the table in core/node/leader/node_liveness.h, and whole
// clusters in which one of the two inputs is missing.

#include <doctest.h>

#include <string>

#include "core/node/leader/node_liveness.h"
#include "core/wire/codec.h"
#include "tests/unit/node/swarm.h"

namespace es::node {

namespace {

constexpr Instant kTermBegan{1'000'000'000'000};

Instant at(double second) {
  return kTermBegan + milliseconds(static_cast<int64_t>(second * 1'000));
}

NodeId node_id(uint64_t number) { return NodeId{{7, number}}; }

struct Row {
  const char* name;
  GossipState gossip;
  double gossip_since;  // seconds since the term began; may be negative
  double last_contact;  // negative: never
  double now;
  NodeState state;
};

}  // namespace

TEST_CASE("a node's state follows the table for every pair of inputs") {
  using enum GossipState;
  using enum NodeState;
  for (const Row& row : {
           Row{"both confirm", kAlive, -60, 100, 107.9, kReady},
           Row{"alive, the session is late", kAlive, -60, 100, 108, kDisconnected},
           Row{"alive, the session is silent", kAlive, -60, 100, 112, kDown},
           Row{"alive, no session yet", kAlive, -60, -1, 4.9, kUnknown},
           Row{"alive, no session in the grace", kAlive, -60, -1, 5, kDisconnected},
           Row{"alive, no session at all", kAlive, -60, -1, 12, kDown},
           Row{"the session alone keeps it ready", kNotSeen, 0, 100, 107.9, kReady},
           Row{"the session alone is late", kNotSeen, 0, 100, 108, kDisconnected},
           Row{"the session alone finds it down", kNotSeen, 0, 100, 112, kDown},
           Row{"not seen yet", kNotSeen, 0, -1, 4.9, kUnknown},
           Row{"never seen", kNotSeen, 0, -1, 5, kDown},
           Row{"gossip found it dead, the probe is under way", kDead, 103, 100, 103.2, kReady},
           Row{"it answered the probe at once", kDead, 103, 103, 106, kReady},
           Row{"the probe is not answered", kDead, 103, 100, 103.4, kDisconnected},
           Row{"gossip found it dead", kDead, 103, 100, 104.4, kDisconnected},
           Row{"gossip found it dead a while ago", kDead, 103, 100, 104.5, kDown},
           Row{"gossip holds it dead, it contradicts", kDead, 90, 100, 107.9, kReady},
           Row{"it contradicted and went silent", kDead, 90, 100, 108, kDisconnected},
           Row{"it contradicted and died again", kDead, 90, 100, 112, kDown},
           Row{"dead before the term, no reply to a hello yet", kDead, -60, -1, 2.9, kDisconnected},
           Row{"dead before the term, no reply to any hello", kDead, -60, -1, 3, kDown},
           Row{"dead in the term, never heard", kDead, 4, -1, 5.4, kDisconnected},
           Row{"dead in the term, never heard, for a while", kDead, 4, -1, 5.5, kDown},
           Row{"left by gossip's word, its session is fresh", kLeft, 101, 100, 107.9, kReady},
           Row{"left by gossip's word, its session is over", kLeft, 101, 100, 108, kDown},
           Row{"left by gossip's word, it contradicts", kLeft, 99, 100, 107.9, kReady},
       }) {
    CAPTURE(row.name);
    LivenessInfo info;
    info.known_since = kTermBegan;
    info.gossip = row.gossip;
    info.gossip_since = at(row.gossip_since);
    if (row.last_contact >= 0) info.last_contact = info.session_since = at(row.last_contact);
    CHECK(compute_state(info, at(row.now)) == row.state);
    // It is enough to compute the state at the times that next_transition() returns.
    Instant evaluated_at = info.last_contact ? *info.last_contact : kTermBegan;
    NodeState seen = compute_state(info, evaluated_at);
    for (Instant next = next_transition(info, evaluated_at); next <= at(row.now);
         next = next_transition(info, evaluated_at)) {
      evaluated_at = next;
      seen = compute_state(info, evaluated_at);
    }
    CHECK(seen == row.state);
    info.has_left = true;
    CHECK(compute_state(info, at(row.now)) == kDown);
  }
}

TEST_CASE("with a heartbeat above the default, a dead node keeps its tasks for three periods") {
  NodeLiveness liveness(node_id(1));
  liveness.set_heartbeat(seconds(60));
  liveness.admit(kTermBegan, node_id(2));
  liveness.record_contact(at(10), node_id(2));
  liveness.set_gossip_state(node_id(2), GossipState::kDead, at(12));
  liveness.refresh(at(189.9));
  CHECK(liveness.states().of(node_id(2)) == NodeState::kDisconnected);
  CHECK(liveness.next_deadline() == at(190));
  liveness.refresh(at(190));
  CHECK(liveness.states().of(node_id(2)) == NodeState::kDown);
}

TEST_CASE("a node whose new program is on trial keeps its tasks until the old one can be back") {
  NodeLiveness liveness(node_id(1));
  liveness.set_on_trial(node_id(2));
  liveness.admit(kTermBegan, node_id(2));
  liveness.record_contact(at(10), node_id(2));
  liveness.set_gossip_state(node_id(2), GossipState::kDead, at(12));
  liveness.refresh(at(54.9));
  CHECK(liveness.states().of(node_id(2)) == NodeState::kDisconnected);
  liveness.refresh(at(55));
  CHECK(liveness.states().of(node_id(2)) == NodeState::kDown);
}

TEST_CASE("without messages every node is down in the end, whatever its state was") {
  for (const GossipState gossip :
       {GossipState::kNotSeen, GossipState::kAlive, GossipState::kDead, GossipState::kLeft}) {
    for (const double last_contact : {-1.0, 0.0, 30.0}) {
      CAPTURE(static_cast<int>(gossip));
      CAPTURE(last_contact);
      NodeLiveness liveness(node_id(1));
      liveness.admit(kTermBegan, node_id(2));
      liveness.set_gossip_state(node_id(2), gossip, at(20));
      if (last_contact >= 0) liveness.record_contact(at(last_contact), node_id(2));
      Instant now = at(last_contact < 0 ? 0 : last_contact);
      liveness.refresh(now);
      while (liveness.next_deadline() != kNever) liveness.refresh(now = liveness.next_deadline());
      CHECK(liveness.states().of(node_id(2)) == NodeState::kDown);
      CHECK(now <= at(30) + kSessionTimeout);
      CHECK(liveness.states().of(node_id(1)) == NodeState::kReady);
    }
  }
}

TEST_CASE("a session without gossip gives one warning, until gossip confirms it") {
  NodeLiveness liveness(node_id(1));
  liveness.admit(kTermBegan, node_id(2));
  size_t warnings = 0;
  const auto listen = [&](double from, double to) {
    for (double second = from; second < to; second += 5) {
      liveness.record_contact(at(second), node_id(2));
      liveness.refresh(at(second));
      CHECK(liveness.states().of(node_id(2)) == NodeState::kReady);
      warnings += liveness.take_unconfirmed().size();
    }
  };
  listen(0, 60);
  CHECK(warnings == 1);
  CHECK(liveness.node_statuses().back().reason == wire::NodeStatusReason::kGossipSilent);
  CHECK(reason_text(liveness.node_statuses().back().reason, 7946).find("UDP port 7946") !=
        std::string::npos);
  liveness.set_gossip_state(node_id(2), GossipState::kAlive, at(60));
  listen(60, 90);
  CHECK(warnings == 1);
  CHECK(liveness.node_statuses().back().reason == wire::NodeStatusReason::kNone);
  liveness.set_gossip_state(node_id(2), GossipState::kDead, at(90));
  listen(91, 120);
  CHECK(warnings == 2);
}

TEST_CASE("a leader that stalled does not declare nodes dead whose messages wait in its sockets") {
  NodeLiveness liveness(node_id(1));
  liveness.admit(kTermBegan, node_id(2));
  liveness.record_contact(at(0), node_id(2));
  liveness.refresh(at(0));
  REQUIRE(liveness.next_deadline() == at(0) + kSessionLateTimeout);
  liveness.refresh(at(60));
  CHECK(liveness.states().of(node_id(2)) == NodeState::kReady);
  liveness.record_contact(at(60.1), node_id(2));
  Instant now = at(60.1);
  while (liveness.next_deadline() != kNever) liveness.refresh(now = liveness.next_deadline());
  CHECK(now == at(60.1) + kSessionTimeout);  // and counts as down in time if it sends nothing else
}

TEST_CASE("after the site has started, a board that gossips before it registers is not down") {
  NodeLiveness liveness(node_id(1));
  liveness.set_startup(at(0), at(0));
  liveness.set_startup_grace(seconds(30));
  for (const uint64_t number : {2u, 3u}) liveness.admit(at(0), node_id(number));
  const auto run_until = [&](double second) {
    while (liveness.next_deadline() < at(second)) liveness.refresh(liveness.next_deadline());
    liveness.refresh(at(second));
  };
  liveness.refresh(at(0));
  run_until(20);
  liveness.set_gossip_state(node_id(2), GossipState::kAlive, at(20));
  run_until(20);
  CHECK(liveness.states().of(node_id(2)) == NodeState::kDisconnected);
  CHECK(liveness.states().of(node_id(3)) == NodeState::kUnknown);
  run_until(30);
  CHECK(liveness.states().of(node_id(2)) == NodeState::kDown);
  CHECK(liveness.states().of(node_id(3)) == NodeState::kDown);
}

}  // namespace es::node

namespace es::sim {

namespace {

bool everybody_sees(Cluster& cluster, const Board& board, NodeState state) {
  for (size_t i = 0; i < cluster.size(); ++i) {
    const Board& one = cluster.board(i);
    if (&one == &board || !one.is_up() || one.node()->tables() == nullptr) continue;
    if (one.node()->liveness(board.id()) != state) return false;
  }
  return true;
}

NetworkOptions no_datagrams() {
  NetworkOptions network;
  network.datagram_loss_per_mille = 1'000;
  return network;
}

}  // namespace

TEST_CASE(
    "with UDP blocked the session alone keeps nodes ready and finds them down within 12 s; every "
    "manager shows a warning") {
  Cluster cluster({.seed = 41, .network = no_datagrams(), .sync_time = milliseconds(1)});
  form(cluster, 3, 2);
  cluster.run(minutes(2));
  Board& worker = *cluster.find("w4");
  for (size_t i = 0; i < cluster.size(); ++i) {
    CAPTURE(i);
    CHECK(everybody_sees(cluster, cluster.board(i), NodeState::kReady));
    if (cluster.board(i).node()->tables() == nullptr) continue;
    CHECK(cluster.board(i).node()->liveness_message(worker.id()).find("UDP port 7946") !=
          std::string::npos);
  }
  cluster.power_off(worker);
  CHECK(cluster.run_until(node::kSessionTimeout + seconds(1),
                          [&] { return everybody_sees(cluster, worker, NodeState::kDown); }));
  CHECK(everybody_sees(cluster, *cluster.find("w5"), NodeState::kReady));
  cluster.start(worker);
  CHECK(cluster.run_until(seconds(10),
                          [&] { return everybody_sees(cluster, worker, NodeState::kReady); }));
}

TEST_CASE(
    "a node that registers while gossip still reports it dead, and then dies, is down in time") {
  Cluster cluster({.seed = 42, .network = {}, .sync_time = milliseconds(1)});
  form(cluster, 1, 2);
  Board& worker = *cluster.find("w2");
  cluster.power_off(worker);
  REQUIRE(cluster.run_until(seconds(10),
                            [&] { return everybody_sees(cluster, worker, NodeState::kDown); }));
  cluster.world().network.set_options(no_datagrams());
  cluster.start(worker);
  REQUIRE(cluster.run_until(seconds(10),
                            [&] { return everybody_sees(cluster, worker, NodeState::kReady); }));
  cluster.power_off(worker);
  CHECK(cluster.run_until(node::kSessionTimeout + seconds(1),
                          [&] { return everybody_sees(cluster, worker, NodeState::kDown); }));
}

TEST_CASE("a new leader finds out itself which nodes are down and ready, with UDP and without") {
  for (const bool udp : {true, false}) {
    CAPTURE(udp);
    Cluster cluster({.seed = 43,
                     .network = udp ? NetworkOptions{} : no_datagrams(),
                     .sync_time = milliseconds(1)});
    form(cluster, 3, 3);
    cluster.run(ReschedulePolicy().startup_grace);
    Board& gone = *cluster.find("w6");
    Board& first = *cluster.leader();
    cluster.power_off(gone);
    cluster.power_off(first);
    CHECK(cluster.run_until(seconds(14), [&] {
      return cluster.leader() != nullptr && everybody_sees(cluster, gone, NodeState::kDown) &&
             everybody_sees(cluster, first, NodeState::kDown) &&
             everybody_sees(cluster, *cluster.find("w4"), NodeState::kReady) &&
             everybody_sees(cluster, *cluster.find("w5"), NodeState::kReady);
    }));
    CHECK(cluster.violation().empty());
  }
}

TEST_CASE("a node that gossips but cannot reach the leader is not ready") {
  Cluster cluster({.seed = 44, .network = {}, .sync_time = milliseconds(1)});
  form(cluster, 1, 2);
  Board& worker = *cluster.find("w2");
  // Its gossip still passes through the other worker, but its session does not.
  cluster.world().network.cut(worker.index(), cluster.leader()->index());
  cluster.world().network.cut(cluster.leader()->index(), worker.index());
  CHECK(cluster.run_until(node::kSessionTimeout + seconds(6),
                          [&] { return everybody_sees(cluster, worker, NodeState::kDown); }));
  cluster.run(minutes(1));
  CHECK(everybody_sees(cluster, worker, NodeState::kDown));
  cluster.heal();
  CHECK(cluster.run_until(seconds(15),
                          [&] { return everybody_sees(cluster, worker, NodeState::kReady); }));
}

TEST_CASE(
    "a member that keeps claiming that the others have left affects neither the leader nor "
    "sessions") {
  Cluster cluster({.seed = 45, .network = {}, .sync_time = milliseconds(1)});
  form(cluster, 3, 2);
  const Board* leader = cluster.leader();
  const uint64_t term = leader->node()->replica()->raft().term();
  for (uint64_t number = 1; number <= 100; ++number) {
    for (size_t to = 0; to < cluster.size(); ++to) {
      gossip::Packet lie{
          leader->node()->membership().cluster, NodeId{{9, 9}}, gossip::Spread{}, {}, 1, number};
      for (size_t i = 0; i < cluster.size(); ++i) {
        gossip::MemberRecord left = cluster.board(i).node()->gossip().self();
        left.state = gossip::MemberState::kLeft;
        if (i != to) lie.rumours.push_back({left, NodeId{}});
      }
      cluster.board(to).handle(node::GossipDatagram{{"10.9.9.9", 7946}, wire::encode(lie)});
    }
    cluster.run(milliseconds(100));
    for (size_t i = 0; i < cluster.size(); ++i)
      CHECK(everybody_sees(cluster, cluster.board(i), NodeState::kReady));
  }
  CHECK(cluster.leader() == leader);
  CHECK(leader->node()->replica()->raft().term() == term);
}

}  // namespace es::sim
