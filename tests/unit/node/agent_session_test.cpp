#include "core/node/session/agent_session.h"

#include "tests/unit/node/lone_worker.h"
#include "tests/unit/node/node_parts.h"

namespace es::node {

TEST_CASE("a session is logged when it is established, and with the reason when it is lost") {
  NodeParts parts;
  AgentSession& session = parts.session;
  parts.open_session();
  CHECK(session.receive(parts.step, kManagerNode, NodeParts::session_info()) ==
        AgentSession::InfoResult::kUpdated);
  CHECK(parts.logged("new leader") == 1);
  CHECK(parts.logged("established") == 1);

  std::string reason;
  SUBCASE("its connection breaks") {
    reason = "broken";
    session.peer_lost(parts.step, NodeId{{9, 3}}, "of another node");
    session.peer_lost(parts.step, kManagerNode, reason);
  }
  SUBCASE("a check gets no reply") {
    reason = "did not reply in time";
    parts.wait(kSessionCheckInterval);
    CHECK(session.advance(parts.step));
    parts.wait(kSessionReplyTimeout);
    CHECK(session.next_deadline() == parts.step.now);
    CHECK_FALSE(session.advance(parts.step));
  }
  SUBCASE("gossip reports the leader dead, and it answers only the first probe") {
    reason = "did not reply in time";
    for (const bool answers : {true, false}) {
      session.peer_reported_dead(parts.step.now, kManagerNode);
      CHECK(session.advance(parts.step));
      if (answers)
        session.receive(parts.step, kManagerNode, wire::SessionState{NodeParts::kFirstSession});
      parts.wait(kLeaderProbeTimeout);
      session.advance(parts.step);
      CHECK(session.is_open() == answers);
    }
  }
  SUBCASE("the manager does not know it") {
    reason = "no longer has this session";
    session.receive(parts.step, kManagerNode, wire::SessionState{});
  }
  CHECK_FALSE(session.is_open());
  session.reopen(parts.step, "it was closed already");
  CHECK(parts.logged("session with the leader lost") == 1);
  CHECK(parts.logged(reason) == 1);
}

TEST_CASE("a session for another board with this identity is ignored") {
  NodeParts parts;
  wire::SessionInfo info = NodeParts::session_info();
  info.incarnation = NodeParts::kIncarnation + 1;
  CHECK(parts.session.receive(parts.step, kManagerNode, info) ==
        AgentSession::InfoResult::kIgnored);
  CHECK(parts.out.list.empty());
}

// The leader would otherwise count the node as down for good (seed 117090921).
TEST_CASE("a node without a session tells each manager that its shutdown is cancelled") {
  Worker worker;
  worker.membership.managers.push_back({NodeId{{7, 2}}, 2, {"10.0.0.3", 2377}});
  worker.membership.managers.push_back({NodeId{{7, 3}}, 3, {"10.0.0.4", 2377}});
  worker.start(worker.membership);
  worker.step(ShutdownChanged{true});
  worker.registers = 0;
  worker.step(ShutdownChanged{false});
  CHECK(worker.registers >= 3);
}

TEST_CASE("an idle cluster logs nothing") {
  Lan lan;
  lan.run(seconds(5));
  for (const auto& machine : lan.machines) machine->lines.clear();
  lan.run(seconds(70));
  for (const auto& machine : lan.machines) CHECK(machine->lines.empty());
}

}  // namespace es::node
