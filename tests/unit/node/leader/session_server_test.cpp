#include "core/node/leader/session_server.h"

#include "tests/unit/node/leader/lone_replica.h"

namespace es::node::lone {

TEST_CASE(
    "session server: a report is acknowledged when it is written, and a removal ends the session") {
  LoneReplica alone;
  SessionServer server(*alone.replica, alone.liveness, alone.write_limit);
  alone.in_step([&](Step& step) { server.open(step, kWorker, {}); });
  const auto infos = alone.take<wire::SessionInfo>();
  REQUIRE(infos.size() == 1);
  alone.liveness.refresh(alone.now);
  CHECK(alone.liveness.states().of(kWorker) == NodeState::kReady);

  wire::StatusReport report{infos[0].session, 1, {{kTask, {}}}};
  report.observations[0].status.state = TaskState::kRunning;
  alone.in_step([&](Step& step) { CHECK(server.report(step, kWorker, report)); });
  for (const bool written : {false, true}) {
    REQUIRE((server.next_deadline() <= alone.now));
    CHECK(alone.process(server).task(kTask)->status.state == TaskState::kRunning);
    alone.complete(written ? Status() : Status(invalid("refused")));
    CHECK(alone.take<wire::StatusAck>().size() == (written ? 1 : 0));
  }
  CHECK_FALSE((server.next_deadline() <= alone.now));

  const state::Altered<es::Node> removal{alone.replica->tables().node(kWorker), nullptr};
  alone.in_step([&](Step& step) {
    server.on_event(step, removal);
    CHECK_FALSE(server.report(step, kWorker, report));
  });
  CHECK(alone.take<Removed>().size() == 1);
}

}  // namespace es::node::lone
