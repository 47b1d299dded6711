// Whole nodes in the simulator: an idle Raft quiesces, and failures are still noticed in time.

#include <algorithm>
#include <vector>

#include "tests/unit/node/swarm.h"

namespace es::sim {

namespace {

size_t quiescent_managers(Cluster& cluster) {
  size_t count = 0;
  for (size_t i = 0; i < cluster.size(); ++i) {
    const node::LocalNode* node = cluster.board(i).node();
    count +=
        node != nullptr && node->replica() != nullptr && node->replica()->raft().is_quiescent();
  }
  return count;
}

// Returns at a random moment of quiescence.
void wait_for_quiescence(Cluster& cluster, uint64_t seed) {
  REQUIRE(cluster.run_until(seconds(10), [&] { return quiescent_managers(cluster) == 3; }));
  cluster.run(milliseconds(static_cast<int64_t>(Prng(seed).below(3'000))));
  REQUIRE(quiescent_managers(cluster) == 3);
}

uint64_t leading_term(Cluster& cluster) {
  Board* leader = cluster.leader();
  return leader == nullptr ? 0 : leader->node()->replica()->raft().term();
}

// Calls `fail` with the leader, and returns the time until another manager leads.
template <class Fail>
int64_t succession_ms(Cluster& cluster, Fail fail) {
  const uint64_t term = leading_term(cluster);
  const Instant from = cluster.world().schedule.now();
  fail(*cluster.leader());
  REQUIRE(cluster.run_until(seconds(30), [&] { return leading_term(cluster) > term; }));
  CHECK(cluster.violation().empty());
  return (cluster.world().schedule.now() - from).ms();
}

// Three managers, each with one task.
Cluster& form_with_tasks(Cluster& cluster) {
  ServiceSpec spec = service("everywhere");
  spec.mode.replicated = ReplicatedMode{3};
  REQUIRE(form(cluster, 3, 0).command(orchestrator::CreateService{spec}).ok());
  return cluster;
}

ClusterOptions with_seed(uint64_t seed) {
  return {.seed = seed, .network = {}, .sync_time = milliseconds(1)};
}

}  // namespace

TEST_CASE("three idle managers stay quiescent, and the leader need not probe its followers") {
  Cluster cluster(with_seed(1));
  wait_for_quiescence(form(cluster, 3, 0), 1);
  const uint64_t probes = cluster.leader()->node()->gossip().counters().probes;
  CHECK_FALSE(cluster.run_until(minutes(10), [&] { return quiescent_managers(cluster) != 3; }));
  CHECK(cluster.leader()->node()->gossip().counters().probes - probes <= 2);
  for (const Board* board : others(cluster, 3))
    CHECK(cluster.leader()->node()->is_reachable(board->id(), cluster.world().schedule.now()));
}

TEST_CASE("slow: a quiescent leader is replaced about as soon as one that sends heartbeats") {
  struct Case {
    const char* what;
    size_t workers;
    uint64_t seeds;
    bool quiesces;
    void (Cluster::*fail)(Board&);
    int64_t median_ms;
  };
  for (const Case& c : {Case{"power cut, awake", 0, 100, false, &Cluster::power_off, 1'000},
                        {"power cut", 0, 100, true, &Cluster::power_off, 1'150},
                        {"power cut, with workers", 9, 40, true, &Cluster::power_off, 1'150},
                        {"killed, awake", 0, 100, false, &Cluster::kill_daemon, 300},
                        {"killed", 0, 100, true, &Cluster::kill_daemon, 300}}) {
    std::vector<int64_t> times_ms;
    for (uint64_t seed = 1; seed <= c.seeds; ++seed) {
      Cluster cluster(with_seed(seed));
      wait_for_quiescence(form(cluster, 3, c.workers), seed);
      if (!c.quiesces) {
        REQUIRE(cluster.command(orchestrator::CreateService{service("wakes")}).ok());
        cluster.run(milliseconds(500 + static_cast<int64_t>(Prng(seed).below(1'000))));
      }
      times_ms.push_back(succession_ms(cluster, [&](Board& board) { (cluster.*c.fail)(board); }));
    }
    std::sort(times_ms.begin(), times_ms.end());
    MESSAGE(doctest::String(c.what), ": median ", times_ms[times_ms.size() / 2], " ms, 9 of 10 ",
            times_ms[times_ms.size() * 9 / 10], " ms, worst ", times_ms.back(), " ms");
    CHECK(times_ms[times_ms.size() / 2] <= c.median_ms);
    CHECK(times_ms.back() <= 2'500);
  }
}

TEST_CASE("a quiescent leader that is cut off steps down") {
  for (const size_t workers : {size_t{0}, size_t{9}}) {
    Cluster cluster(with_seed(2));
    wait_for_quiescence(form(cluster, 3, workers), 2);
    Board& leader = *cluster.leader();
    cluster.cut(leader);
    CHECK(cluster.run_until(seconds(3), [&] { return !leader.node()->leads(); }));
  }
}

TEST_CASE("a quiescent leader notices a lost follower, and does not quiesce without it") {
  Cluster cluster(with_seed(3));
  wait_for_quiescence(form(cluster, 3, 0), 3);
  Board& lost = *others(cluster, 3).front();
  cluster.power_off(lost);
  CHECK(cluster.run_until(seconds(4), [&] {
    return !cluster.leader()->node()->is_reachable(lost.id(), cluster.world().schedule.now());
  }));
  CHECK_FALSE(cluster.run_until(minutes(1), [&] { return quiescent_managers(cluster) != 0; }));
  cluster.start(lost);
  CHECK(cluster.run_until(seconds(20), [&] { return quiescent_managers(cluster) == 3; }));
}

TEST_CASE("a leader whose disk fails during quiescence wakes its followers") {
  Cluster cluster(with_seed(4));
  form_with_tasks(cluster);
  wait_for_quiescence(cluster, 4);
  CHECK(succession_ms(cluster, [](Board& leader) {
          // The agent records the exit before it reports it, so Raft has no write that fails.
          leader.disk().set_refusing(true);
          REQUIRE(leader.runtime().kill(*leader.runtime().running().begin(), 1));
        }) <= 1'500);
}

TEST_CASE("a follower whose disk has failed refuses to quiesce") {
  Cluster cluster(with_seed(6));
  wait_for_quiescence(form_with_tasks(cluster), 6);
  Board& leader = *cluster.leader();
  Board& failed = *others(cluster, 3).front();
  const raft::Message announcement{leader.node()->membership().raft_id,
                                   failed.node()->membership().raft_id, leading_term(cluster),
                                   raft::Heartbeat{.quiesce = true}};
  failed.disk().set_refusing(true);
  REQUIRE(failed.runtime().kill(*failed.runtime().running().begin(), 1));
  const auto is_reachable = [&] {
    return leader.node()->is_reachable(failed.id(), cluster.world().schedule.now());
  };
  REQUIRE(cluster.run_until(seconds(5), [&] { return !is_reachable(); }));
  // As if the disk had failed right after the follower's consent
  failed.handle(
      node::PeerMessage{{leader.node()->membership().cluster, leader.id(), NodeRole::kManager},
                        leader.address(),
                        {announcement, cluster.tables()->node(leader.id())->incarnation}});
  CHECK(cluster.run_until(milliseconds(100), is_reachable));  // the leader has got a reply
  CHECK_FALSE(cluster.run_until(seconds(30), [&] { return quiescent_managers(cluster) != 0; }));
  CHECK_FALSE(is_reachable());
}

TEST_CASE("managers do not quiesce if gossip cannot replace the heartbeats") {
  Cluster cluster(with_seed(5));
  wait_for_quiescence(form(cluster, 3, 0), 5);
  const uint64_t term = leading_term(cluster);
  const size_t leader = cluster.leader()->index();
  Network& network = cluster.world().network;
  SUBCASE("a firewall drops UDP") { network.block_datagrams((leader + 1) % 3); }
  SUBCASE("a round trip takes longer than a probe waits") {
    for (const size_t other : {(leader + 1) % 3, (leader + 2) % 3}) {
      network.slow(leader, other, milliseconds(125));
      network.slow(other, leader, milliseconds(125));
    }
  }
  cluster.run(seconds(2));
  CHECK_FALSE(cluster.run_until(minutes(2), [&] { return quiescent_managers(cluster) != 0; }));
  CHECK(leading_term(cluster) == term);
}

TEST_CASE("slow: lost datagrams wake the managers, but cause no election") {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    Cluster cluster(with_seed(seed));
    wait_for_quiescence(form(cluster, 3, 0), seed);
    const uint64_t term = leading_term(cluster);
    cluster.world().network.set_options({.datagram_loss_per_mille = 10 * seed});
    cluster.run(minutes(10));
    CHECK(leading_term(cluster) == term);
  }
}

}  // namespace es::sim
