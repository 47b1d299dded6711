#include "core/node/fencing/conflict_resolver.h"

#include "tests/unit/node/node_parts.h"

namespace es::node {

TEST_CASE("of two boards of an only manager, the higher incarnation fences the younger one") {
  const struct {
    uint64_t other_incarnation;
    Duration other_age;  // this board's is 10 s
    bool is_fenced;
    size_t verdicts;
  } rows[] = {
      {NodeParts::kIncarnation - 1, seconds(20), true, 0},
      {NodeParts::kIncarnation - 1, seconds(5), false, 1},
      {NodeParts::kIncarnation + 1, seconds(20), false, 0},
      {NodeParts::kIncarnation + 1, seconds(5), false, 0},
  };
  for (const auto& row : rows) {
    NodeParts parts(NodeRole::kManager);
    ConflictResolver resolver(parts.membership, parts.members, parts.session, parts.manager,
                              parts.step.now);
    parts.wait(seconds(10));
    const IdentityReply reply{0, row.other_incarnation, row.other_age, 1};
    CHECK(resolver.receive_from_clone(parts.step, {reply, row.other_incarnation}) == row.is_fenced);
    CHECK(parts.take_sent<FenceClone>().size() == row.verdicts);
  }
}

TEST_CASE("a worker ignores a second board of its leader, and reports it") {
  NodeParts parts;
  ConflictResolver resolver(parts.membership, parts.members, parts.session, parts.manager,
                            parts.step.now);
  parts.open_session();
  resolver.session_opened(11);
  const LeaderHello hello{3, {kManagerNode, 1, {"10.0.0.9", 2377}}};
  CHECK(resolver.check_leader_incarnation(parts.step, kManagerNode, {hello, 11}));
  CHECK_FALSE(resolver.check_leader_incarnation(parts.step, kManagerNode, {hello, 12}));
  CHECK(parts.take_sent<IdentityConflict>().at(0).address == hello.leader.address);
}

}  // namespace es::node
