#include "core/node/manager/manager.h"

#include "tests/unit/node/node_parts.h"

namespace es::node {

TEST_CASE("a leader that steps down logs why, and its node refuses requests") {
  NodeParts parts(NodeRole::kManager);
  REQUIRE(parts.manager.leader() != nullptr);
  CHECK(parts.logged("this node now leads the cluster") == 1);

  std::string reason;
  Errc refusal = Errc::kUnavailable;
  SUBCASE("its disk fails") {
    reason = "its disk fails";
    refusal = Errc::kIo;
    parts.writes.add({});
    parts.finish_writes(Error{Errc::kIo, "no space"});
    parts.manager.disk_failed(parts.step);
  }
  SUBCASE("it is fenced") {
    reason = "it is fenced";
    parts.membership.fence(parts.step);
    parts.manager.fenced(parts.step);
  }
  SUBCASE("it is demoted") {
    reason = "it was demoted";
    parts.manager.set_role(parts.step, NodeRole::kWorker, 0);
  }
  CHECK(parts.logged("stepped down as leader term=2 reason=\"" + reason) == 1);
  CHECK_FALSE(parts.manager.is_running());
  parts.manager.submit(parts.step, ClientRead{1});
  CHECK(parts.take<CompleteRead>().at(0).status.error().code == refusal);
  parts.manager.pass_to_leader(parts.step, kWorkerNode, CommandRequest{});
  CHECK(parts.take_sent<CommandReply>().at(0).not_leader);
}

TEST_CASE("a follower logs a new leader, and its loss") {
  NodeParts parts;
  parts.manager.set_role(parts.step, NodeRole::kManager, 2);
  CHECK(parts.logged("this node is now a manager") == 1);
  const wire::ManagerAddress first = NodeParts::first_manager();
  for (int i = 0; i < 2; ++i) {
    parts.manager.receive(parts.step, first.node, first.address, {1, 2, 3, raft::Heartbeat{}});
    parts.run_manager();
  }
  CHECK(parts.logged("new leader node=" + first.node.to_string() + " term=3") == 1);
  CHECK(parts.manager.leader_hint() == NotLeader{3, first});
  parts.manager.replica()->raft().report_leader_conflict(1);
  parts.run_manager();
  CHECK(parts.logged("leader lost node=" + first.node.to_string()) == 1);
}

}  // namespace es::node
