// Whole nodes in the simulator: how elections, promotions and removals affect clients and boards.

#include <algorithm>
#include <string>

#include "tests/unit/node/swarm.h"

namespace es::sim {

namespace {

// Kills the leader of three managers, and returns the other two when both know that there is no
// leader.
std::vector<Board*> lose_leader(Cluster& cluster) {
  std::vector<Board*> left = others(cluster, 3);
  cluster.kill_daemon(*cluster.leader());
  const auto leaderless = [](const Board* board) { return !board->node()->replica()->leader(); };
  REQUIRE(cluster.run_until(seconds(5),
                            [&] { return std::all_of(left.begin(), left.end(), leaderless); }));
  return left;
}

}  // namespace

TEST_CASE("slow: after the leader is killed, any manager accepts a write within two seconds") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Cluster cluster({.seed = seed, .network = {}, .sync_time = milliseconds(1)});
    form(cluster, 3, 0);
    Board* dead = cluster.leader();
    cluster.kill_daemon(*dead);
    // One request every 20 ms: some reach the new leader between its election and its first entry.
    int accepted = 0;
    int open = 0;
    const Instant killed_at = cluster.world().schedule.now();
    Instant first_accepted = kNever;
    for (int i = 0; i < 100; ++i) {
      Board& asked = cluster.board((dead->index() + 1 + static_cast<size_t>(i) % 2) % 3);
      ++open;
      asked.command(orchestrator::CreateService{service("s" + std::to_string(i))},
                    [&](const Result<orchestrator::CommandResult>& result) {
                      --open;
                      if (!result.ok()) return;
                      ++accepted;
                      first_accepted = earlier(first_accepted, cluster.world().schedule.now());
                    });
      cluster.run(milliseconds(20));
    }
    // Every request completes
    CHECK(cluster.run_until(seconds(2), [&] { return open == 0; }));
    CHECK(accepted > 0);
    CHECK((first_accepted - killed_at).ms() < 1'500);
    CHECK(cluster.violation().empty());
  }
}

TEST_CASE(
    "clients wait for the next leader if the old one's disk is full, and get no error about a lost "
    "leader") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    Cluster cluster({.seed = seed, .network = {}, .sync_time = milliseconds(1)});
    form(cluster, 3, 0);
    Board& full = *cluster.leader();
    Board& asked = *others(cluster, 3).front();
    full.disk().set_refusing(true);
    full.command(orchestrator::CreateService{service("notices")},
                 [](const Result<orchestrator::CommandResult>&) {});
    REQUIRE(cluster.run_until(seconds(1), [&] { return full.node()->disk_error().has_value(); }));
    // Continue until after the next election.
    int open = 0;
    for (int i = 0; i < 100; ++i, cluster.run(milliseconds(15))) {
      ++open;
      asked.command(orchestrator::CreateService{service("s" + std::to_string(i))},
                    [&open](const Result<orchestrator::CommandResult>& result) {
                      --open;
                      CHECK_MESSAGE(result.ok(), result.error().message);
                    });
    }
    CHECK(cluster.run_until(seconds(5), [&] { return open == 0; }));
    CHECK(cluster.violation().empty());
  }
}

TEST_CASE("more requests wait for a new leader than it can keep, but all complete") {
  Cluster cluster({.seed = 4, .network = {}, .sync_time = milliseconds(100)});
  form(cluster, 3, 0);
  const std::vector<Board*> left = lose_leader(cluster);
  int asked = 0;
  int accepted = 0;
  int busy = 0;
  int other = 0;
  const auto submit = [&](Board& board) {
    board.command(orchestrator::CreateService{service("s" + std::to_string(++asked))},
                  [&](const Result<orchestrator::CommandResult>& result) {
                    ++(result.ok() ? accepted : result.error().code == Errc::kLimit ? busy : other);
                  });
  };
  for (size_t i = 0; i < node::kMaxEarlyRequests - 10; ++i) {
    for (Board* board : left) submit(*board);
  }
  const auto elected = [](const Board* board) {
    return board->node()->replica()->leads() && !board->node()->leads();
  };
  REQUIRE(cluster.run_until(seconds(5),
                            [&] { return std::any_of(left.begin(), left.end(), elected); }));
  cluster.run(milliseconds(20));  // until all waiting requests have arrived
  REQUIRE(std::any_of(left.begin(), left.end(), elected));
  for (Board* board : left) submit(*board);
  CHECK(cluster.run_until(seconds(20), [&] { return accepted + busy + other == asked; }));
  CHECK(accepted >= static_cast<int>(node::kMaxEarlyRequests));
  CHECK(busy > 0);
  CHECK(other == 0);
}

TEST_CASE("more reads wait for a new leader than it accepts, and are only repeated after a delay") {
  Cluster cluster({.seed = 4, .network = {}, .sync_time = milliseconds(100)});
  form(cluster, 3, 0);
  const std::vector<Board*> left = lose_leader(cluster);
  int succeeded = 0;
  int refused = 0;
  constexpr int kAsked = 1'000;
  for (int i = 0; i < kAsked; ++i) {
    for (Board* board : left) {
      board->read([&](const Status& status) { ++(status.ok() ? succeeded : refused); });
    }
  }
  const uint64_t before = cluster.world().steps;
  CHECK(cluster.run_until(seconds(20), [&] { return succeeded + refused == 2 * kAsked; }));
  CHECK(refused == 0);
  CHECK(cluster.world().steps - before < 10 * kAsked);
}

TEST_CASE("a worker is promoted and then demoted, even as the leader") {
  Cluster cluster({.seed = 5, .network = {}, .sync_time = milliseconds(1)});
  form(cluster, 3, 1);
  Board& worker = *cluster.find("w4");
  REQUIRE(set_role(cluster, worker, NodeRole::kManager).ok());
  CHECK(cluster.run_until(seconds(20), [&] { return is_voter(cluster, worker); }));
  Board& leader = *cluster.leader();
  REQUIRE(set_role(cluster, leader, NodeRole::kWorker).ok());
  CHECK(cluster.run_until(seconds(20), [&] {
    return cluster.leader() != nullptr && cluster.leader() != &leader &&
           leader.node()->tables() == nullptr;
  }));
  CHECK(cluster.command(orchestrator::CreateService{service("after")}).ok());
  CHECK(cluster.violation().empty());
}

TEST_CASE("a leader whose disk hangs without an error hands over, and writes go on") {
  Cluster cluster({.seed = 8, .network = {}, .sync_time = milliseconds(1)});
  form(cluster, 3, 0);
  Board& leader = *cluster.leader();
  leader.disk().stall(minutes(10));
  CHECK(cluster.command(orchestrator::CreateService{service("meanwhile")}).ok());
  CHECK(cluster.run_until(
      seconds(20), [&] { return cluster.leader() != nullptr && cluster.leader() != &leader; }));
  CHECK(cluster.command(orchestrator::CreateService{service("after")}).ok());
  cluster.run(minutes(1));
  CHECK(cluster.leader() != &leader);
  CHECK(cluster.violation().empty());
}

TEST_CASE(
    "with two managers the leader stays in charge when its disk hangs, because the other one "
    "cannot win alone") {
  Cluster cluster({.seed = 9, .network = {}, .sync_time = milliseconds(1)});
  form(cluster, 2, 0);
  Board& leader = *cluster.leader();
  leader.disk().stall(seconds(40));
  leader.command(orchestrator::CreateService{service("meanwhile")},
                 [](const Result<orchestrator::CommandResult>&) {});
  cluster.run(seconds(30));
  CHECK(cluster.leader() == &leader);
  cluster.run(seconds(15));
  CHECK(cluster.command(orchestrator::CreateService{service("after")}).ok());
  CHECK(cluster.violation().empty());
}

TEST_CASE("a demotion that would cost the quorum is refused") {
  Cluster cluster({.seed = 6, .network = {}, .sync_time = milliseconds(1)});
  form(cluster, 3, 0);
  Board& leader = *cluster.leader();
  Board& gone = cluster.board((leader.index() + 1) % 3);
  Board& other = cluster.board((leader.index() + 2) % 3);
  cluster.power_off(gone);
  cluster.run(seconds(3));
  const auto refused = set_role(cluster, other, NodeRole::kWorker);
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().message.find("loss of quorum") != std::string::npos);
}

TEST_CASE("a removed node is out at once, and learns it even if it was away") {
  Cluster cluster({.seed = 7, .network = {}, .sync_time = milliseconds(1)});
  form(cluster, 3, 2);
  Board& here = *cluster.find("w4");
  Board& away = *cluster.find("w5");
  cluster.power_off(away);
  REQUIRE(cluster.command(orchestrator::RemoveNode{here.id(), true}).ok());
  REQUIRE(cluster.command(orchestrator::RemoveNode{away.id(), true}).ok());
  CHECK(cluster.run_until(seconds(5), [&] { return !here.is_up(); }));
  cluster.start(away);
  CHECK(cluster.run_until(seconds(10), [&] { return !away.is_up(); }));
  CHECK(cluster.tables()->rows<es::Node>().size() == 3);
}

}  // namespace es::sim
