// Two boards with the same worker's data directory.

#include "tests/unit/node/lan.h"

namespace es::node {

TEST_CASE(
    "a cloned worker is fenced while the original runs, and both boards and the leader log this") {
  Lan lan;
  REQUIRE(lan.at(lan.manager).node->liveness(kWorkerNode) == NodeState::kReady);
  const size_t clone = lan.clone(lan.worker, "10.0.0.3");
  lan.start(clone);
  lan.run(seconds(10));
  CHECK(lan.at(clone).node->fence_reason().has_value());
  CHECK(lan.count(clone, "this one is fenced from the cluster. If it is the original") == 1);
  CHECK(lan.count(lan.manager, "on that board node=" + kWorkerNode.to_string() +
                                   " hostname=w1 address=10.0.0.3:2377") == 1);
  CHECK(lan.count(lan.worker, "another board uses a copy of this node's identity") == 1);
  CHECK(lan.at(clone).node->agent().session_check().session == 0);
  CHECK_FALSE(lan.at(lan.worker).node->fence_reason().has_value());
  CHECK(lan.at(lan.manager).node->liveness(kWorkerNode) == NodeState::kReady);
  CHECK(lan.at(lan.manager).node->tables()->node(kWorkerNode)->address.ip == "10.0.0.2");
  // The clone's gossip began one start later than the original's. Now the original is ahead again.
  CHECK(lan.at(lan.worker).node->gossip().start() > lan.at(clone).node->gossip().start());
  // The clone still refuses to work after a restart.
  lan.kill(clone);
  lan.start(clone);
  lan.run(seconds(10));
  CHECK(lan.count(clone, "this one is fenced") == 2);
  CHECK(lan.at(lan.worker).node->leader() == kManagerNode);
  CHECK(lan.at(lan.manager).node->liveness(kWorkerNode) == NodeState::kReady);
}

TEST_CASE(
    "with two open connections both boards are challenged and informed, whichever one the "
    "leader prefers") {
  for (const bool prefers_clone : {false, true}) {
    CAPTURE(prefers_clone);
    Lan lan;
    const size_t clone = lan.clone(lan.worker, "10.0.0.3");
    lan.prefers_oldest = !prefers_clone;
    lan.start(clone);
    lan.run(seconds(10));
    CHECK(lan.at(clone).node->fence_reason().has_value());
    CHECK_FALSE(lan.at(lan.worker).node->fence_reason().has_value());
    CHECK(lan.count(lan.manager, "uses a node's identity (a copied SD card?)") == 1);
    CHECK(lan.count(lan.worker, "another board uses a copy of this node's identity") == 1);
    CHECK(lan.at(lan.worker).node->leader() == kManagerNode);
    CHECK(lan.at(lan.manager).node->liveness(kWorkerNode) == NodeState::kReady);
  }
}

TEST_CASE("a board that is fenced can still leave, without an effect on the original") {
  Lan lan;
  const size_t clone = lan.clone(lan.worker, "10.0.0.3");
  lan.start(clone);
  lan.run(seconds(10));
  REQUIRE(lan.at(clone).node->fence_reason().has_value());
  lan.step(clone, LeaveRequested{});
  CHECK(lan.at(clone).node->has_left());
  lan.run(seconds(10));
  CHECK(lan.at(lan.manager).node->liveness(kWorkerNode) == NodeState::kReady);
}

TEST_CASE("a restart of the same board is admitted at once, each time") {
  Lan lan;
  for (int i = 0; i < 5; ++i) {
    lan.kill(lan.worker);
    lan.start(lan.worker);
    lan.run(milliseconds(100));
    CHECK(lan.at(lan.worker).node->leader() == kManagerNode);
    lan.run(seconds(1));
  }
  CHECK(lan.at(lan.manager).node->liveness(kWorkerNode) == NodeState::kReady);
  CHECK(lan.count(lan.manager, "another board") == 0);
  CHECK(lan.count(lan.manager, "older copy") == 0);
}

TEST_CASE("an older copy is admitted when the original is gone, and the leader logs a warning") {
  Lan lan;
  const size_t image = lan.clone(lan.worker, "10.0.0.3");
  for (int i = 0; i < 2; ++i) {  // the image does not know of these later starts
    lan.kill(lan.worker);
    lan.start(lan.worker);
    lan.run(seconds(1));
  }
  lan.kill(lan.worker);
  lan.start(image);
  lan.run(seconds(1));
  CHECK(lan.at(image).node->leader() == kManagerNode);
  CHECK(lan.count(lan.manager, "started from an older copy of its data directory") == 1);
  CHECK(lan.at(lan.manager).node->liveness(kWorkerNode) == NodeState::kReady);
  // The original comes back while the image runs. Now the original is the later one.
  lan.start(lan.worker);
  lan.run(seconds(10));
  CHECK(lan.at(lan.worker).node->fence_reason().has_value());
  CHECK_FALSE(lan.at(image).node->fence_reason().has_value());
}

TEST_CASE(
    "a clone that was admitted while the original was cut off is fenced when the original is "
    "back") {
  Lan lan;
  const size_t clone = lan.clone(lan.worker, "10.0.0.3");
  lan.at(lan.manager).inbox.push_back(PeerLost{kWorkerNode});
  lan.start(clone);
  lan.step(clone, Tick{});  // the clone registers first
  lan.run(seconds(10));
  CHECK(lan.at(clone).node->fence_reason().has_value());
  CHECK_FALSE(lan.at(lan.worker).node->fence_reason().has_value());
  CHECK(lan.at(lan.worker).node->leader() == kManagerNode);
}

}  // namespace es::node
