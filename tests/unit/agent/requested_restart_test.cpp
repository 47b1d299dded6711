// `docker restart`, as the agent sees it.

#include "core/model/restart_policy.h"
#include "tests/unit/agent/bench.h"

namespace es::agent {

TEST_CASE("a requested restart is reported, and without a leader it ignores the restart policy") {
  Bench bench;
  Task once = task(1);
  once.spec.own().restart.condition = RestartCondition::kNone;
  REQUIRE(bench.assign({once}));
  bench.run(1);
  bench.agent.request_restart(id_of(1));
  bench.exit(1, 0);
  CHECK(was_restart_requested(bench.agent.tasks().at(id_of(1)).status));

  bench.agent.session_closed();
  bench.agent.tick(Instant{0}, kWall);
  bench.agent.tick(Instant{0} + minutes(1), kWall);
  CHECK(taken<MountImage>(bench.agent).size() == 1);
  bench.run(1);
  bench.exit(1, 0);
  CHECK(bench.state(1) == TaskState::kComplete);
}

}  // namespace es::agent
