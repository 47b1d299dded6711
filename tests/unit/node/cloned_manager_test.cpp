// Two boards with the data directory of a cluster's only manager.

#include "core/wire/codec.h"
#include "tests/unit/node/lan.h"

namespace es::node {

namespace {

constexpr const char* kLoggedByOriginal = "another board uses a copy of this node's identity";
const NodeId kSecondManager{{9, 3}};

// Adds a manager, so that the first one leads a group of two.
void make_a_pair(Lan& lan) {
  lan.kill(lan.manager);
  sim::Disk& disk = lan.at(lan.manager).disk;
  const state::Tables tables = Replica::tables_on(disk.content()).value();
  es::Cluster cluster = *tables.cluster();
  es::Node first = *tables.node(kManagerNode);
  es::Node worker = *tables.node(kWorkerNode);
  cluster.meta = first.meta = worker.meta = {};
  es::Node second = first;
  second.id = kSecondManager;
  second.address.ip = "10.0.0.4";
  second.manager = ManagerInfo{2};
  ports::Batch batch =
      Replica::first_batch(1, {{kManagerNode, 2}, WallTime{1}, {cluster, first, worker, second}});
  raft::Configuration both;
  both.voters = {1, 2};
  batch.snapshot->configuration = wire::encode(both);
  batch.hard_state = ports::StoredHardState{20, 0};
  disk.write_now(batch);
  wire::Membership membership = LocalNode::membership_on(disk.content()).value().value();
  membership.node = kSecondManager;
  membership.raft_id = 2;
  membership.address = second.address;
  batch.records = LocalNode::joined(membership).records;
  const size_t machine = lan.add(kSecondManager, second.address.ip);
  lan.at(machine).disk.write_now(batch);
  lan.start(lan.manager);
  for (int attempt = 0; attempt < 20 && !lan.at(lan.manager).node->leads(); ++attempt) {
    lan.kill(machine);
    lan.start(machine);
    lan.run(seconds(8));
  }
  REQUIRE(lan.at(lan.manager).node->leads());
}

}  // namespace

TEST_CASE(
    "the clone of an only manager is fenced, both log this, and the worker stays with the "
    "original") {
  for (uint64_t seed = 50; seed < 70; seed += 2) {  // covers both: either of the two may decide
    CAPTURE(seed);
    Lan lan;
    lan.seed = seed;
    const uint64_t session = lan.at(lan.worker).node->agent().session_check().session;
    const size_t clone = lan.clone(lan.manager, "10.0.0.3");
    lan.start(clone);
    lan.run(seconds(10));
    CHECK(lan.at(clone).node->fence_reason().has_value());
    CHECK(lan.count(clone, "this one is fenced from the cluster. If it is the original") == 1);
    CHECK(lan.count(lan.manager, kLoggedByOriginal) == 1);
    CHECK_FALSE(lan.at(lan.manager).node->fence_reason().has_value());
    CHECK(lan.at(lan.manager).node->leads());
    CHECK(lan.at(lan.manager).node->liveness(kWorkerNode) == NodeState::kReady);
    CHECK(lan.at(lan.worker).node->leader() == kManagerNode);
    CHECK(lan.at(lan.worker).node->agent().session_check().session >= session);
    CHECK(lan.at(lan.worker).node->gossip().members().at(kManagerNode).record.address.ip ==
          "10.0.0.1");
    // The clone still refuses to work after a restart.
    lan.kill(clone);
    lan.start(clone);
    lan.run(seconds(10));
    CHECK(lan.count(clone, "this one is fenced") == 2);
    CHECK(lan.at(lan.manager).node->liveness(kWorkerNode) == NodeState::kReady);
  }
}

TEST_CASE(
    "a worker that followed the clone of an only manager returns to the original, whose term "
    "becomes higher") {
  Lan lan;
  const size_t clone = lan.clone(lan.manager, "10.0.0.3");
  // The worker has no session when the clone announces itself.
  lan.kill(lan.worker);
  lan.start(clone);
  lan.run(milliseconds(200));
  REQUIRE(lan.at(clone).node->leads());
  REQUIRE(lan.term(clone) > lan.term(lan.manager));
  lan.start(lan.worker);
  lan.run(seconds(15));
  CHECK(lan.at(clone).node->fence_reason().has_value());
  CHECK(lan.at(lan.manager).node->leads());
  CHECK(lan.term(lan.manager) > lan.term(clone));
  CHECK(lan.at(lan.manager).node->liveness(kWorkerNode) == NodeState::kReady);
}

TEST_CASE(
    "a member of a group is never fenced for a card from the time when it was the only manager") {
  for (uint64_t seed = 50; seed < 70; seed += 2) {  // covers both: either of the two may decide
    CAPTURE(seed);
    Lan lan;
    lan.seed = seed;
    const size_t clone = lan.clone(lan.manager, "10.0.0.3");
    make_a_pair(lan);
    // The worker hears both leaders: either it has a session with the clone and hears of the
    // original, or the reverse.
    if (seed % 4 == 0) lan.kill(lan.worker);
    lan.start(clone);
    lan.run(seconds(1));
    if (seed % 4 == 0) lan.start(lan.worker);
    lan.run(seconds(30));
    CHECK_FALSE(lan.at(lan.manager).node->fence_reason().has_value());
    CHECK(lan.at(clone).node->fence_reason().has_value());
  }
}

TEST_CASE("an only manager that restarts does not count as a clone, whatever its address") {
  Lan lan;
  for (int i = 0; i < 3; ++i) {
    lan.kill(lan.manager);
    lan.at(lan.manager).address.ip = "10.0.0." + std::to_string(10 + i);
    lan.start(lan.manager);
    lan.run(seconds(8));
    CHECK(lan.at(lan.manager).node->leads());
    CHECK(lan.at(lan.manager).node->liveness(kWorkerNode) == NodeState::kReady);
  }
  CHECK(lan.count(lan.manager, "another board") == 0);
}

TEST_CASE("an only manager ignores orders under its own identity") {
  Lan lan;
  LocalNode& node = *lan.at(lan.manager).node;
  const PeerIdentity itself{kCluster, kManagerNode, NodeRole::kManager};
  for (unsigned kind = 1; kind <= static_cast<unsigned>(identity::MessageKind::kAssignmentsAck);
       ++kind) {
    const auto one = static_cast<identity::MessageKind>(kind);
    const bool is_identity_message = one == identity::MessageKind::kIdentityChallenge ||
                                     one == identity::MessageKind::kIdentityReply ||
                                     one == identity::MessageKind::kFenceClone;
    CHECK(node.authorize(itself, one, lan.now) == is_identity_message);
  }
}

}  // namespace es::node
