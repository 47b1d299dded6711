// What a preparing task tells the user.

#include "tests/unit/agent/bench.h"

namespace es::agent {

TEST_CASE("a preparing task shows its latest message after a delay, and changes it rarely") {
  Bench bench;
  REQUIRE(bench.assign({task(1)}));
  std::string shown = "preparing";
  int changes = 0;
  for (int second = 0; second < 600; ++second) {
    const Instant now = Instant{0} + seconds(second);
    bench.agent.preparing(now, id_of(1), "step " + std::to_string(std::min(second, 500)));
    bench.agent.tick(now, kWall);
    const std::string& message = bench.agent.tasks().at(id_of(1)).status.message;
    if (std::exchange(shown, message) != message) ++changes;
    if (second == 0) CHECK(changes == 0);
  }
  CHECK(shown == "step 500");
  CHECK(changes < 16);
  CHECK(bench.state(1) == TaskState::kPreparing);
}

}  // namespace es::agent
