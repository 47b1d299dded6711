// How nodes join and leave the cluster.

#include "tests/unit/node/lone_manager.h"
#include "tests/unit/node/swarm.h"

namespace es::node {

namespace {

constexpr uint64_t kFirstStart = 7;

// A board that asks to join, and then sends as a member.
struct Joiner {
  Joiner(LoneManager& at, NodeRole role) : manager(at) {
    request.secret = std::string(16, role == NodeRole::kManager ? 'm' : 'w');
    request.signing_request = "DER";
    request.description.hostname = "newcomer";
    request.address = {"10.0.0.9", 2377};
    request.incarnation = kFirstStart;
    request.feature_level = kFeatureLevel;
    manager.step(UnauthenticatedMessage{1, "10.0.0.9", {request}});
    manager.complete_writes();
    REQUIRE(manager.join_replies.size() == 1);
    REQUIRE(manager.join_replies[0].error == "");
    membership = manager.join_replies[0].membership;
  }

  void send(Body body) {
    const PeerIdentity self{membership.cluster, membership.node, membership.role};
    manager.step(PeerMessage{self, request.address, {std::move(body), kFirstStart}});
    manager.complete_writes();
  }
  state::Ref<es::Node> row() const { return manager.node->tables()->node(membership.node); }

  LoneManager& manager;
  wire::JoinRequest request;
  wire::Membership membership;
};

}  // namespace

TEST_CASE("the first registration does not change the version that a client has read") {
  LoneManager manager(kFirstStart);
  manager.run(seconds(1));
  REQUIRE(manager.node->leads());
  const es::Node& self = *manager.node->tables()->node(manager.node->membership().node);
  CHECK(self.network_address.address != 0);  // the only change

  Joiner worker(manager, NodeRole::kWorker);
  const auto before = worker.row();
  REQUIRE(before != nullptr);
  CHECK(before->incarnation == kFirstStart);
  worker.send(wire::Register{worker.request.description, worker.request.address, kFirstStart, 1,
                             kFeatureLevel});
  CHECK(worker.row()->meta.version == before->meta.version);
  worker.send(wire::Register{worker.request.description, worker.request.address, kFirstStart + 1, 2,
                             kFeatureLevel});
  manager.run(kConflictTimeout + seconds(1));
  CHECK(worker.row()->meta.version > before->meta.version);
}

TEST_CASE("only the first start has the incarnation from the first tables") {
  LoneManager manager(kFirstStart);
  manager.run(seconds(1));
  const NodeId self = manager.node->membership().node;
  REQUIRE(manager.node->tables()->node(self)->incarnation == kFirstStart);
  LocalNodeOptions options;
  options.description = manager.node->description();
  options.address = manager.node->membership().address;
  options.seed = 10;
  auto restarted = LocalNode::start(options, manager.now, WallTime{1}, manager.disk.content(), {});
  REQUIRE(restarted.ok());
  manager.node = std::move(restarted).value();
  manager.run(seconds(2));
  const auto row = manager.node->tables()->node(self);
  CHECK(row->incarnation != kFirstStart);
  CHECK(row->earlier_incarnation == kFirstStart);
}

TEST_CASE("a board that joined but could not start leaves no node behind") {
  for (const NodeRole role : {NodeRole::kWorker, NodeRole::kManager}) {
    CAPTURE(role);
    LoneManager manager(kFirstStart);
    manager.run(seconds(1));
    Joiner joiner(manager, role);
    manager.run(milliseconds(500));
    REQUIRE(joiner.row() != nullptr);
    joiner.send(Leaving{true});
    manager.run(seconds(2));
    CHECK(joiner.row() == nullptr);
    CHECK(manager.node->tables()->rows<es::Node>().size() == 1);
    CHECK(manager.node->replica()->raft().config().learners.empty());
  }
}

TEST_CASE("a worker that leaves stays in the tables") {
  LoneManager manager(kFirstStart);
  manager.run(seconds(1));
  Joiner worker(manager, NodeRole::kWorker);
  worker.send(Leaving{});
  manager.run(seconds(2));
  CHECK(worker.row() != nullptr);
}

}  // namespace es::node

namespace es::sim {

TEST_CASE("a node that leaves announces this by gossip, so no timeout is needed") {
  Cluster cluster({.seed = 21, .network = {}, .sync_time = milliseconds(5)});
  form(cluster, 3, 2);
  // There is no leader that could receive the leave announcement on a session.
  Board& gone = *cluster.leader();
  const NodeId id = gone.id();
  gone.leave();
  cluster.run(milliseconds(500));
  for (size_t i = 0; i < 5; ++i) {
    const Board& board = cluster.board(i);
    if (&board == &gone) continue;
    CAPTURE(board.name());
    CHECK(board.node()->gossip().members().at(id).record.state == gossip::MemberState::kLeft);
  }
}

}  // namespace es::sim
