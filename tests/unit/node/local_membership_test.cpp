#include "core/node/membership/local_membership.h"

#include "tests/unit/node/node_parts.h"

namespace es::node {

TEST_CASE("a change of the trusted nodes is written at once, and a new address later") {
  NodeParts parts;
  LocalMembership& membership = parts.membership;
  membership.advance(parts.step.now);
  CHECK(parts.finish_writes().at(0).batch.records.contains(kStartsRecord));

  const wire::ManagerAddress successor{NodeId{{9, 3}}, 2, {"10.0.0.3", 2377}};
  membership.update(parts.step, NodeParts::session_info(), {successor});
  CHECK(membership.record().former_managers == std::vector{kManagerNode});
  CHECK(parts.finish_writes().at(0).batch.records.contains(kMembershipRecord));

  CHECK_FALSE(membership.set_address(successor.node, successor.address));
  CHECK(membership.next_deadline() == kNever);
  CHECK(membership.set_address(successor.node, {"10.0.0.4", 2377}));
  membership.advance(parts.step.now);
  CHECK(parts.finish_writes().empty());
  parts.wait(kMembershipSaveInterval);
  CHECK(membership.next_deadline() == parts.step.now);
  membership.advance(parts.step.now);
  CHECK(parts.finish_writes().size() == 1);
}

TEST_CASE("the start count rises above that of a clone, unless that is implausible") {
  const std::pair<uint64_t, uint64_t> rows[] = {{0, 1}, {1, 2}, {7, 8}, {UINT64_MAX, 1}};
  for (const auto& row : rows) {
    NodeParts parts;
    CHECK(parts.membership.raise_start_count(row.first) == (row.second != 1));
    CHECK(parts.membership.start_count() == row.second);
  }
}

}  // namespace es::node
