// The set of managers: simultaneous demotions, managers that come back to another role, and how to
// recover when most of them are lost.

#include <algorithm>
#include <vector>

#include "core/wire/codec.h"
#include "tests/unit/node/swarm.h"

namespace es::sim {

namespace {

using orchestrator::CreateService;

}  // namespace

TEST_CASE("simultaneous demotions never cost the quorum, whichever manager is down") {
  for (uint64_t seed = 13; seed < 16; ++seed) {
    CAPTURE(seed);
    Cluster cluster({.seed = seed, .network = {}, .sync_time = milliseconds(5)});
    form(cluster, 5, 0);
    std::vector<Board*> followers = others(cluster, 5);
    cluster.power_off(*followers.back());
    followers.pop_back();
    cluster.run(seconds(5));
    int accepted = 0;
    int refused = 0;
    for (Board* board : followers) {
      cluster.leader()->command(role_of(cluster, *board, NodeRole::kWorker),
                                [&](const auto& result) { result.ok() ? ++accepted : ++refused; });
    }
    cluster.run(seconds(30));
    // Two of the three demotions: then the leader, one other manager and the one that is down
    // remain.
    CHECK(accepted == 2);
    CHECK(refused == 1);
    CHECK(voters(cluster) == 3);
    CHECK(cluster.command(CreateService{service("after")}).ok());
    CHECK(cluster.violation().empty());
  }
}

TEST_CASE(
    "all managers are demoted at once: the last one stays, and an inactive one can always go") {
  Cluster cluster({.seed = 17, .network = {}, .sync_time = milliseconds(5)});
  form(cluster, 3, 0);
  int accepted = 0;
  for (size_t i = 0; i < 3; ++i) {
    cluster.leader()->command(role_of(cluster, cluster.board(i), NodeRole::kWorker),
                              [&](const auto& result) { accepted += result.ok(); });
  }
  CHECK(cluster.run_until(seconds(30), [&] { return accepted == 2 && voters(cluster) == 1; }));
  CHECK(cluster.command(CreateService{service("after")}).ok());

  Cluster another({.seed = 18, .network = {}, .sync_time = milliseconds(5)});
  form(another, 3, 0);
  Board& gone = *others(another, 3).front();
  another.power_off(gone);
  another.run(seconds(5));
  CHECK(set_role(another, gone, NodeRole::kWorker).ok());
  CHECK(another.run_until(seconds(10), [&] { return voters(another) == 2; }));
}

TEST_CASE("a promoted node that never started does not count: the only voter cannot be demoted") {
  Cluster cluster({.seed = 16, .network = {}, .sync_time = milliseconds(5)});
  form(cluster, 1, 1);
  Board& promoted = *cluster.find("w2");
  cluster.power_off(promoted);
  REQUIRE(set_role(cluster, promoted, NodeRole::kManager).ok());
  cluster.run(seconds(5));
  const auto refused = set_role(cluster, cluster.board(0), NodeRole::kWorker);
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().message.find("loss of quorum") != std::string::npos);
  cluster.start(promoted);
  CHECK(cluster.run_until(seconds(20), [&] { return voters(cluster) == 2; }));
  CHECK(set_role(cluster, cluster.board(0), NodeRole::kWorker).ok());
  CHECK(cluster.run_until(seconds(20),
                          [&] { return cluster.leader() == &promoted && voters(cluster) == 1; }));
}

TEST_CASE(
    "an accepted demotion waits while it would cost the quorum, and goes on when another manager "
    "is back") {
  Cluster cluster({.seed = 19, .network = {}, .sync_time = milliseconds(5)});
  form(cluster, 3, 0);
  const std::vector<Board*> followers = others(cluster, 3);
  // The other manager goes down between the acceptance and the removal.
  bool accepted = false;
  cluster.leader()->command(role_of(cluster, *followers[0], NodeRole::kWorker),
                            [&](const auto& result) { accepted = result.ok(); });
  cluster.power_off(*followers[1]);
  cluster.run(seconds(30));
  if (accepted && voters(cluster) == 3) {
    cluster.start(*followers[1]);
    CHECK(cluster.run_until(seconds(20), [&] { return voters(cluster) == 2; }));
  } else {
    cluster.start(*followers[1]);
  }
  CHECK(cluster.command(CreateService{service("after")}).ok());
}

TEST_CASE(
    "a demoted leader stays in Raft while another manager is down: the next leader counts only "
    "nodes that have replied") {
  for (uint64_t seed = 80; seed < 84; ++seed) {
    CAPTURE(seed);
    Cluster cluster({.seed = seed, .network = {}, .sync_time = milliseconds(5)});
    form(cluster, 3, 0);
    const std::vector<Board*> followers = others(cluster, 3);
    Board& demoted = *cluster.leader();
    bool accepted = false;
    demoted.command(role_of(cluster, demoted, NodeRole::kWorker),
                    [&](const auto& result) { accepted = result.ok(); });
    const auto is_accepted = [&] { return accepted; };
    while (!is_accepted() && cluster.world().schedule.now() < Instant{0} + minutes(2))
      cluster.run(microseconds(200));
    REQUIRE(accepted);
    cluster.power_off(*followers[seed % 2]);
    cluster.run(seconds(20));
    CHECK(cluster.command(CreateService{service("meanwhile")}).ok());
    cluster.start(*followers[seed % 2]);
    CHECK(cluster.run_until(
        seconds(30), [&] { return voters(cluster) == 2 && demoted.node()->tables() == nullptr; }));
    CHECK(cluster.command(CreateService{service("after")}).ok());
  }
}

TEST_CASE(
    "a worker's certificate that never reached a manager is forgotten if the node stays a "
    "manager") {
  for (uint64_t seed = 70; seed < 73; ++seed) {
    CAPTURE(seed);
    Cluster cluster({.seed = seed, .network = {}, .sync_time = milliseconds(1)});
    form(cluster, 3, 0);
    Board& board = *others(cluster, 3).front();
    bool accepted = false;
    cluster.leader()->command(role_of(cluster, board, NodeRole::kWorker),
                              [&](const auto& result) { accepted = result.ok(); });
    // The leader has recorded that the node has the certificate, which is still on its way.
    const auto is_written = [&] {
      return cluster.tables()->node(board.id())->certificate_role == NodeRole::kWorker;
    };
    while (!is_written() && cluster.world().schedule.now() < Instant{0} + minutes(2))
      cluster.run(microseconds(100));
    REQUIRE(is_written());
    REQUIRE(accepted);
    cluster.kill_daemon(board);
    cluster.start(board);
    REQUIRE(set_role(cluster, board, NodeRole::kManager).ok());
    CHECK(cluster.run_until(seconds(30),
                            [&] { return voters(cluster) == 3 && is_voter(cluster, board); }));
    CHECK(cluster.tables()->node(board.id())->certificate_role == NodeRole::kManager);
  }
}

TEST_CASE(
    "a power cut between a worker's certificate and its role, and a promotion before the node "
    "learns its role") {
  Cluster cluster({.seed = 75, .network = {}, .sync_time = milliseconds(1)});
  form(cluster, 3, 0);
  Board& board = *others(cluster, 3).front();
  cluster.power_off(board);
  PeerIdentity installed = *board.signer().identity();
  installed.role = NodeRole::kWorker;
  board.signer().set_identity(installed);
  REQUIRE(set_role(cluster, board, NodeRole::kWorker).ok());
  REQUIRE(cluster.run_until(seconds(30), [&] {
    return voters(cluster) == 2 && !cluster.tables()->node(board.id())->manager.has_value();
  }));
  REQUIRE(set_role(cluster, board, NodeRole::kManager).ok());
  cluster.start(board);
  CHECK(cluster.run_until(seconds(60),
                          [&] { return voters(cluster) == 3 && is_voter(cluster, board); }));
  CHECK(board.signer().identity()->role == NodeRole::kManager);
}

TEST_CASE("a manager that was demoted and promoted while it was away comes back as a manager") {
  for (uint64_t seed = 20; seed < 23; ++seed) {
    CAPTURE(seed);
    Cluster cluster({.seed = seed, .network = {}, .sync_time = milliseconds(1)});
    form(cluster, 3, 1);
    Board& away = *others(cluster, 3).front();
    const uint64_t old_id = *cluster.leader()->node()->replica()->raft_id_of(away.id());
    cluster.power_off(away);
    cluster.run(seconds(3));
    REQUIRE(set_role(cluster, away, NodeRole::kWorker).ok());
    REQUIRE(cluster.run_until(seconds(10), [&] {
      return voters(cluster) == 2 && !cluster.tables()->node(away.id())->manager.has_value();
    }));
    REQUIRE(set_role(cluster, away, NodeRole::kManager).ok());
    cluster.run(seconds(2));
    cluster.start(away);
    CHECK(cluster.run_until(seconds(20),
                            [&] { return voters(cluster) == 3 && is_voter(cluster, away); }));
    CHECK(away.node()->replica()->raft().id() > old_id);
    // Its vote counts: without the other manager it is needed.
    for (Board* board : others(cluster, 3)) {
      if (board != &away) cluster.power_off(*board);
    }
    cluster.run(seconds(3));
    CHECK(cluster.command(CreateService{service("after")}).ok());
    // It still works after a restart.
    cluster.kill_daemon(away);
    cluster.start(away);
    CHECK(cluster.run_until(seconds(10), [&] { return is_voter(cluster, away); }));
    cluster.run(seconds(3));  // without it, there was no quorum for a moment
    CHECK(cluster.command(CreateService{service("later")}).ok());
    CHECK(cluster.violation().empty());
  }
}

TEST_CASE(
    "one of three managers forces a new cluster: everything acknowledged is there, and the others "
    "become workers") {
  Cluster cluster({.seed = 25, .network = {}, .sync_time = milliseconds(1)});
  form(cluster, 3, 2);
  ServiceSpec web = service("web");
  web.mode.replicated = ReplicatedMode{4};
  REQUIRE(cluster.command(CreateService{web}).ok());
  cluster.run(seconds(3));
  // Only the leader and this manager acknowledged the last entry. This one may not know yet that it
  // is committed.
  Board& survivor = *others(cluster, 3)[0];
  Board& leader = *cluster.leader();
  Board& third = *others(cluster, 3)[1];
  cluster.power_off(third);
  cluster.run(seconds(3));
  REQUIRE(cluster.command(CreateService{service("last")}).ok());
  cluster.power_off(leader);
  cluster.kill_daemon(survivor);
  const size_t nodes = 5;
  survivor.force_new_cluster();
  cluster.start(survivor);
  REQUIRE(cluster.run_until(seconds(5), [&] { return cluster.leader() == &survivor; }));
  CHECK(voters(cluster) == 1);
  CHECK(cluster.tables()->service_by_name("web") != nullptr);
  CHECK(cluster.tables()->service_by_name("last") != nullptr);
  CHECK(cluster.tables()->rows<es::Node>().size() == nodes);
  CHECK(cluster.command(CreateService{service("after")}).ok());
  // The workers continue with the new leader.
  const auto made = cluster.tables()->service_by_name("web");
  CHECK(cluster.run_until(seconds(20), [&] {
    size_t running = 0;
    for (const auto& task : cluster.tables()->tasks_of_service(made->id)) {
      running +=
          task->status.state == TaskState::kRunning && task->desired_state == TaskState::kRunning;
    }
    return running == 4;
  }));
  // A manager that comes back is a worker, drops its copy of the tables, and can be promoted.
  cluster.start(third);
  CHECK(cluster.run_until(
      seconds(30), [&] { return third.node() != nullptr && third.node()->tables() == nullptr; }));
  CHECK(set_role(cluster, third, NodeRole::kManager).ok());
  CHECK(cluster.run_until(seconds(20),
                          [&] { return is_voter(cluster, third) && voters(cluster) == 2; }));
}

TEST_CASE("only a manager's disk can force a new cluster") {
  Cluster cluster({.seed = 26, .network = {}, .sync_time = milliseconds(1)});
  form(cluster, 1, 1);
  wire::Membership worker;
  worker.role = NodeRole::kWorker;
  ports::Loaded loaded;
  CHECK(node::LocalNode::forced_new_cluster(loaded, {}, WallTime{1}).error().code ==
        Errc::kPrecondition);
  loaded.records[node::kMembershipRecord] = wire::encode(worker);
  CHECK(node::LocalNode::forced_new_cluster(loaded, {}, WallTime{1}).error().code ==
        Errc::kPrecondition);
  worker.role = NodeRole::kManager;
  loaded.records[node::kMembershipRecord] = wire::encode(worker);
  CHECK(node::LocalNode::forced_new_cluster(loaded, {}, WallTime{1}).error().code ==
        Errc::kPrecondition);
}

// Its log counts the new manager before its tables and its disk contain the name. In seed 96 of the
// simulator it refused the votes that it needed.
TEST_CASE(
    "a leader that loses power while the second manager joins gets that manager's vote "
    "afterwards") {
  // The number of entries for a snapshot moves the last snapshot before the promotion.
  for (size_t snapshot_entries = 2; snapshot_entries < 16; ++snapshot_entries) {
    CAPTURE(snapshot_entries);
    ClusterOptions options;
    options.seed = 23;
    options.sync_time = milliseconds(5);
    options.bounds.snapshot_entries = snapshot_entries;
    Cluster cluster(options);
    form(cluster, 1, 2);
    Board& leader = *cluster.leader();
    const auto change = [&](Board& board, NodeRole role, size_t then) {
      cluster.leader()->command(role_of(cluster, board, role), [](const auto&) {});
      REQUIRE(cluster.run_until(seconds(4), [&] { return voters(cluster) == then; }));
      cluster.run(milliseconds(30));
    };
    // First add and remove another one: the leader does not store its list of managers again right
    // after it has stored one.
    change(cluster.board(1), NodeRole::kManager, 2);
    change(cluster.board(1), NodeRole::kWorker, 1);
    cluster.run(seconds(1));
    change(cluster.board(2), NodeRole::kManager, 2);
    cluster.power_off(leader);
    cluster.run(seconds(2));
    cluster.start(leader);
    CHECK(cluster.run_until(seconds(20), [&] { return voters(cluster) == 2; }));
  }
}

}  // namespace es::sim
