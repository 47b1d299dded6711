#include "core/node/fencing/clone_arbiter.h"

#include "tests/unit/node/node_parts.h"

namespace es::node {

TEST_CASE("the leader fences a second board when the first one replies to its challenge") {
  NodeParts parts(NodeRole::kManager);
  CloneArbiter arbiter(parts.manager);
  const wire::Register original{{}, {"10.0.0.2", 2377}, 11, 1};
  const wire::Register second{{}, {"10.0.0.3", 2377}, 12, 1};
  CHECK(arbiter.admit(parts.step, kWorkerNode, original));
  CHECK_FALSE(arbiter.admit(parts.step, kWorkerNode, second));
  arbiter.advance(parts.step);
  const uint64_t nonce = parts.take_sent<IdentityChallenge>().at(0).nonce;
  CHECK(arbiter.next_deadline() == parts.step.now + kChallengeInterval);

  arbiter.receive(parts.step, kWorkerNode, {nonce, original.incarnation, {}, 0});
  CHECK(parts.take_sent<FenceClone>().at(0).incarnation == second.incarnation);
  CHECK(parts.logged("address=10.0.0.3:2377") == 1);
  CHECK(arbiter.next_deadline() == kNever);

  const auto is_rejected = [&](const wire::Register& board) {
    return arbiter.reject_if_from_clone(parts.step, kWorkerNode, {Leaving{}, board.incarnation});
  };
  CHECK_FALSE(is_rejected(original));
  CHECK(is_rejected(second));
  CHECK(is_rejected(second));
  CHECK(parts.take_sent<FenceClone>().size() == 1);  // repeated, but not for each message
}

}  // namespace es::node
