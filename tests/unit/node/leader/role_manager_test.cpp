#include "core/node/leader/role_manager.h"

#include "tests/unit/node/leader/lone_replica.h"

namespace es::node::lone {

TEST_CASE(
    "role manager: a promoted node gets a Raft ID, and is a learner once it has its certificate") {
  LoneReplica alone;
  RoleManager roles(*alone.replica);
  const auto change_members = [&] {
    bool proposed = false;
    alone.in_step([&](Step& step) { proposed = roles.change_members(step); });
    alone.complete_writes();
    return proposed;
  };
  state::Draft draft(alone.replica->tables());
  es::Node node = *draft.node(kWorker);
  node.spec.role = NodeRole::kManager;
  draft.put(node);
  roles.appoint_managers(draft);
  alone.commit(draft);
  node = *draft.node(kWorker);
  REQUIRE(node.manager.has_value());
  CHECK(node.manager->raft_id == 2);
  CHECK_FALSE(change_members());

  node.certificate_role = NodeRole::kManager;
  draft.put(node);
  alone.commit(draft);
  CHECK(change_members());
  CHECK(raft::is_learner(alone.replica->raft().config(), 2));
  CHECK(roles.observe(alone.now));
  CHECK_FALSE(roles.observe(alone.now));

  // It has never replied, so it gets no vote, and the only voter must stay.
  CHECK_FALSE(change_members());
  CHECK_FALSE(roles.is_active(alone.now, 2));
  const orchestrator::UpdateNode demotion{kSelf, {}, NodeSpec()};
  CHECK(roles.quorum_error(alone.now, draft, demotion).has_value());
}

}  // namespace es::node::lone
