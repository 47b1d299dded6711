#include "core/node/leader/announcer.h"

#include "tests/unit/node/leader/lone_replica.h"

namespace es::node::lone {

TEST_CASE("announcer: hellos repeat with backoff until the node is ready") {
  LoneReplica alone;
  state::Liveness states;
  Announcer announcer(*alone.replica, states);
  const auto hellos = [&](Duration later) {
    alone.now = alone.now + later;
    alone.in_step([&](Step& step) {
      announcer.send_hellos(step);
      announcer.send_state_hash(step);
    });
    return alone.take<LeaderHello>().size();
  };
  CHECK(hellos({}) == 2);  // only the first one also goes to the leader's own node
  CHECK(hellos(kMinHelloBackoff) == 1);
  CHECK(hellos(kMinHelloBackoff) == 0);
  CHECK(hellos(kMinHelloBackoff) == 1);
  announcer.reset_hello_backoff(alone.now);
  CHECK(hellos(kMinHelloBackoff) == 1);
  states.set(kWorker, NodeState::kReady);
  CHECK(hellos(kMaxHelloBackoff) == 0);
  CHECK(announcer.next_deadline() == kNever);
  announcer.repeat_state_hash();
  CHECK(announcer.next_deadline() <= alone.now);
}

}  // namespace es::node::lone
